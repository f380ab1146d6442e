using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Rollouts;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts.Simulation;

/// <summary>
/// Runs a scenario through the servers' own code: the traffic store and sampler of two datacenters, the decision, and the config entries
/// that it writes. The calls follow those entries.
/// </summary>
internal sealed class SimulatedRollout
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(SimulatedCalls.IntervalSeconds);
    private static readonly CallScope Scope = new("api", null, ["api"], ["api"]);
    private static readonly TrialFacts Healthy = new(new(null, IsReady: true, null), Share: 0.2, MustPass: false, MayWiden: false);

    private readonly ManualTimeProvider _time = new();
    private readonly SimulatedReports _reports;
    private readonly Dictionary<string, TrafficStore> _stores;
    private readonly SimulatedCalls _calls;
    private readonly Scenario _scenario;
    private StateView _view = new StateStore().View;
    private long _intervals;
    private bool _isOnTrial;

    private SimulatedRollout(Scenario scenario)
    {
        (_scenario, _calls) = (scenario, new(scenario));
        _reports = new(scenario.IsDeployment ? GuardedVersions.HeldSubset("v1") : "v2");
        string[] datacenters = ["dc1", "dc2"];
        _stores = datacenters.ToDictionary(name => name, name => new TrafficStore(new TrafficSettings(), name, () => _view, _time));
        Write(Parse("{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'}}"));
        Write(Resolver("v1"));
    }

    /// <returns>The rollout as it ended, and how many seconds it took.</returns>
    public static (Rollout Rollout, double Seconds) Run(Scenario scenario) => new SimulatedRollout(scenario).Run();

    private static ConfigEntry Parse(string json) => ConfigEntryReader.Read(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));

    private static ConfigEntry Resolver(string subset) =>
        Parse($"{{'Kind':'service-resolver','Name':'api','DefaultSubset':'{subset}','Subsets':{{'v1':{{}},'v2':{{}}}}}}");

    private (Rollout Rollout, double Seconds) Run()
    {
        while (_intervals * Interval < SampleCollector.BaselinePeriod)
            PassInterval();

        var rollout = Start(Sample(SampleCollector.BaselinePeriod, changeAge: TimeSpan.Zero));
        while (rollout.IsRunning)
        {
            PassInterval();
            var now = _time.GetUtcNow();
            var watched = now - rollout.StepStartedAt;
            var assessment = Assessment.Of(rollout, Sample(watched, now - rollout.StartedAt), (watched - (2 * Interval)).TotalSeconds);
            if (_scenario.IsDeployment)
            {
                rollout = TrialSteps.Next(Trial.Of(rollout)!, assessment, Healthy, watched - Interval, now)?.Stored ?? rollout;
                continue;
            }

            if (RolloutSteps.Next(assessment, _view.Config, watched - Interval, now) is not { } command)
                continue;
            rollout = command.Rollout;
            if (command.Changes is { } changes)
                Apply(changes);
        }

        return (rollout, (_time.GetUtcNow() - rollout.StartedAt).TotalSeconds);
    }

    private Rollout Start(Sample before)
    {
        if (_scenario.IsDeployment)
        {
            _isOnTrial = true;
            var trial = Trial.Begin("", new DeploymentPlan("api", "v2", ["api"], []), TimeSpan.FromMinutes(2), _time.GetUtcNow());
            return trial.Stored with { Baselines = Assessment.BaselinesOfTrial(before) };
        }

        var plan = _scenario.IsCanary ? new CanaryPlan("api", "v1", "v2", [10, 25, 50, 100]) : null;
        var entry = plan is null ? Resolver("v2") : RolloutSteps.SplitterOf(plan, _view.Config);
        var previous = _view.Config.Find(entry.Kind, entry.Name);
        Write(entry);
        return new()
        {
            Id = "",
            Stamp = new(),
            Entries = [new(entry.Kind, entry.Name, 0, previous)],
            Canary = plan,
            Duration = TimeSpan.FromMinutes(1),
            Scopes = [Scope],
            Baselines = plan is null ? Assessment.BaselinesOf(before) : Assessment.BaselinesOfCanary(before),
            StartedAt = _time.GetUtcNow(),
            StepStartedAt = _time.GetUtcNow(),
        };
    }

    private void PassInterval()
    {
        _calls.Next((_intervals * Interval).TotalSeconds, NewShare).ForEach(_reports.Add);
        _time.Advance(Interval);
        var edges = _reports.Take(_intervals++);
        foreach (var reporter in edges)
            _stores[reporter.Key.Datacenter].Report(reporter.Key.Service, (ulong)_intervals, reporter);
    }

    /// <summary>A peer follows the resolver's default subset, and all others the splitter if there is one.</summary>
    private double NewShare(Caller caller)
    {
        if (_scenario.IsDeployment)
            return _isOnTrial && caller.MeetsHeldInstances ? GuardedVersions.MaxTrialPercent / 100d : 0;
        if (caller.Kind != CallerKind.Peer && _view.Config.Splitter("api") is { } splitter)
            return splitter.Splits.Where(split => split.ServiceSubset == "v2").Sum(split => (double)split.Weight) / 100;
        return _view.Config.Resolver("api")!.DefaultSubset == "v2" ? 1 : 0;
    }

    private Sample Sample(TimeSpan age, TimeSpan changeAge)
    {
        var request = new SampleRequest([Scope], [], (long)age.TotalMilliseconds, [])
        {
            ChangeAgeMs = (long)changeAge.TotalMilliseconds,
            IsTrial = _scenario.IsDeployment,
        };
        var samples = _stores.Take(_scenario.IsDeployment ? 1 : _stores.Count).Select(store =>
        {
            var snapshot = store.Value.Snapshot(age + SampleCollector.BaselinePeriod);
            var sampler = new CallSampler(request, snapshot, new MeshPolicy(_view, true), store.Key, Interval);
            return sampler.Take(services => store.Value.Breakdown(Dimension.Route, services, snapshot.Window.From).Rows, []);
        }).ToList();
        return new([.. samples.SelectMany(sample => sample.Groups)], [], []) { HasHeldCalls = samples[0].HasHeldCalls };
    }

    private void Write(ConfigEntry entry) => Apply(new([ConfigEndpoints.CommandOf(entry, _time.GetUtcNow())], []));

    private void Apply(ChangeSet changes)
    {
        var preview = StateStore.Preview(_view, changes);
        _view = preview.View ?? throw new InvalidOperationException(preview.Result.Reason);
    }
}
