using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts.Simulation;

/// <summary>
/// Plays a <see cref="Story"/> against a whole server. The instance "a" is released and "b" is new. They are registered as the controller
/// registers pods, and the calls follow the endpoints that the server gives to proxies.
/// </summary>
internal sealed class SimulatedDeployment(Story story) : DeployedServer
{
    private const int CallsPerInterval = 150;
    private const int CallsPerWebSocket = 10;
    private const int CallsUntilFailure = 100;
    private const double UsualErrorRate = 0.002;

    private readonly Random _random = new(story.Seed);

    /// <summary>The instances whose apps answer.</summary>
    private readonly HashSet<string> _up = ["a"];
    private int _callsOfInstance;
    private int _restarts;
    private bool _isDependencyDown;

    public VersionVerdict Verdict => View.Rollouts.VerdictOn("api", "b");

    public bool IsNewUp => _up.Contains("b");

    public List<Trial> Trials => [.. View.Rollouts.Trials.Where(trial => trial.Plan.Version == "b")];

    /// <summary>What a rejected version did that it must not.</summary>
    public List<string> Violations { get; } = [];

    private bool WasRejected { get; set; }

    public async Task PlayAsync()
    {
        await RunOnlyVersionAAsync();
        await ElapseAsync(60);
        await StartNewAsync();
        foreach (var (pause, routine) in story.Events)
        {
            await ElapseAsync(pause);
            await HappenAsync(routine);
        }

        await ElapseAsync(200);
    }

    private async Task HappenAsync(Routine routine)
    {
        switch (routine)
        {
            case Routine.OldLosesTheServers:
                await DeployAsync("a", LivenessChecks.NoHeartbeat);
                await ElapseAsync(150);
                await StartOldAsync();
                break;
            case Routine.OldIsAway:
                await StopAsync("a", NotReady, seconds: 40);
                await StartOldAsync();
                break;
            case Routine.OldIsEvicted:
                await EvictAsync("a");
                await StartOldAsync();
                break;
            case Routine.NewIsEvicted:
                await EvictAsync("b");
                await StartNewAsync();
                break;

            // Only the newest version comes back. Without a verdict it would be a first deployment.
            case Routine.ScaleToZeroAndBack when Verdict != VersionVerdict.None:
                await EvictAsync("a");
                await EvictAsync("b");
                await StartNewAsync();
                await ElapseAsync(60);
                await StartOldAsync();
                break;

            // While the old instance gets no calls, nothing can show that the version is not the cause.
            case Routine.DependencyFails when story.Clients is Clients.Spread or Clients.Balancer:
                _isDependencyDown = true;
                await ElapseAsync(20);
                _isDependencyDown = false;
                break;
            case Routine.ClockJumpsForward or Routine.ClockJumpsBack:
                Time.StepWallClock(TimeSpan.FromMinutes(_random.Next(2, 120) * (routine == Routine.ClockJumpsBack ? -1 : 1)));
                break;
            case Routine.ServerRestarts:
                await RestartAsync();
                break;
        }
    }

    private Task StartOldAsync()
    {
        _up.Add("a");
        return DeployAsync("a", output: "");
    }

    private Task StartNewAsync()
    {
        (_callsOfInstance, _restarts) = (0, 0);
        _up.Add("b");
        return RegisterNewAsync();
    }

    private Task RegisterNewAsync()
    {
        var others = View.Catalog.BestStateOf(View.Catalog.Instances("api").Where(instance => instance.Node != "b"));
        var hasHold = View.Catalog.Instance("b", "api") is { } registered && View.Catalog.HasHold(registered);
        var isHeld = LastVersion.RoleOf(Verdict, hasHold, others) != VersionRole.Serving;
        return DeployAsync("b", isHeld ? GuardedVersions.HeldOutput : "", meta: $",'{GuardedVersions.RestartsKey}':'{_restarts}'");
    }

    private async Task StopAsync(string node, string output, int seconds)
    {
        _up.Remove(node);
        await DeployAsync(node, output);
        await ElapseAsync(seconds);
    }

    private async Task EvictAsync(string node)
    {
        await StopAsync(node, KubernetesCatalog.Terminating, seconds: 10);
        await RemoveAsync(node);
        await ElapseAsync(5);
    }

    private async Task ElapseAsync(int seconds)
    {
        for (var elapsed = 0; elapsed < seconds; elapsed += 5)
        {
            var calls = Route();
            await PassAsync(5, [.. story.Clients == Clients.Balancer ? [] : calls.Select(Sent)]);
            foreach (var (node, counts) in calls)
                ReportReceived(node, new EdgeReport(counts) { Inbound = true, Source = story.Clients == Clients.Balancer ? "" : "web" });

            Audit(calls);
            await ShowFlawAsync(calls.GetValueOrDefault("b")?.Requests ?? 0);
        }

        EdgeReport Sent(KeyValuePair<string, EdgeReport> to) =>
            new(to.Value) { Subset = to.Key == "b" && Verdict != VersionVerdict.Released ? GuardedVersions.HeldSubset("v1") : "v1" };
    }

    /// <summary>The calls of one interval, by the node that gets them.</summary>
    private Dictionary<string, EdgeReport> Route()
    {
        var endpoints = EndpointsTranslator.Translate(View, "api");
        var released = endpoints.Where(e => !e.IsHeld).Select(e => e.Id.Split('/')[0]).Where(_up.Contains).ToArray();
        var held = IsNewUp ? endpoints.FirstOrDefault(e => e.IsHeld) : null;
        Dictionary<string, EdgeReport> calls = [];
        for (var call = 0; call < CallsPerInterval; call++)
        {
            var position = story.Clients switch
            {
                Clients.StickToNew => 5,
                Clients.StickToOld => 90,
                _ => _random.Next(100),
            };

            // A rejected instance's sidecar turns the balancer away.
            var percent = story.Clients == Clients.Balancer && held is { TrialPercent: > 0 } ? 50 : held?.TrialPercent;
            var isToHeld = held is not null && (position < percent || released.Length == 0);
            var node = isToHeld ? "b" : released.ElementAtOrDefault(call % Math.Max(1, released.Length));
            if (node is not null)
                Count(calls.GetValueOrDefault(node) ?? (calls[node] = new(Calls(count: 0)) { Outcomes = new() }), node);
        }

        return calls;
    }

    private void Count(EdgeReport counts, string node)
    {
        var flaw = node == "b" ? story.Flaw : Flaw.None;
        var errorRate = _isDependencyDown ? 1 : flaw == Flaw.Errors ? 0.2 : UsualErrorRate;
        var isWebSocket = counts.Requests % CallsPerWebSocket == 0;
        counts.Requests++;
        counts.Latency[0]++;
        counts.Errors += _random.NextDouble() < errorRate ? 1UL : 0;
        counts.Outcomes.Relayed += isWebSocket ? 1UL : 0;
        counts.Outcomes.Cut += isWebSocket && flaw == Flaw.CutsWebSockets ? 1UL : 0;
    }

    private async Task ShowFlawAsync(ulong calls)
    {
        _callsOfInstance += (int)calls;
        if (_callsOfInstance < CallsUntilFailure || !IsNewUp)
            return;

        if (story.Flaw == Flaw.FailsProbe)
        {
            await StopAsync("b", NotReady, seconds: 0);
        }
        else if (story.Flaw == Flaw.Restarts)
        {
            (_callsOfInstance, _restarts) = (0, _restarts + 1);
            await RegisterNewAsync();
        }
    }

    /// <param name="calls">They were routed before the server last decided.</param>
    private void Audit(Dictionary<string, EdgeReport> calls)
    {
        if (WasRejected && Verdict != VersionVerdict.Rejected)
            Violations.Add($"its verdict became {Verdict}");
        if (WasRejected && calls.ContainsKey("b") && _up.Contains("a"))
            Violations.Add("it took calls that the old instance could serve");
        if (calls.Count == 0 && _up.Count > 0)
            Violations.Add($"no call was served, although {string.Join(" and ", _up)} could");

        WasRejected |= Verdict == VersionVerdict.Rejected;
    }
}
