using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Features.Versions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.State.Transactions;
using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Features.Monitoring;

/// <summary>Exports the verdicts on guarded versions, and the versions that are held.</summary>
internal sealed class VersionMetrics : IDisposable
{
    private readonly RegisteredVersions _registered = new();
    private readonly CounterFamily _verdicts;
    private readonly IDisposable _observed;
    private Action<ObservationSink>? _held;

    public VersionMetrics(MetricRegistry registry)
    {
        _verdicts = registry.Counter(
            "konsul.deployment.verdicts", "{verdict}",
            "Trials of guarded versions that this server ended as released, unjudged, rejected or postponed.", "verdict");
        _observed = registry.ObservableGauge(
            "konsul.deployment.held.versions", "{version}",
            "Unreleased versions with instances: waiting, trial, rejected, or last_resort if rejected and serving; reported by the leader.",
            ["service_name", "service_namespace", "state"], sink => _held?.Invoke(sink));
    }

    public void Watch(ReplicatedState state, IAclResolver acl, TrafficStore traffic)
    {
        // A rate needs a sample from before the first verdict.
        foreach (var verdict in new[] { "released", "unjudged", "rejected", "postponed" })
            _verdicts.With(verdict);

        state.Committed += command =>
        {
            if (command is SetDeployment stored && Trial.Of(stored.Rollout)?.Verdict is { } verdict)
                _verdicts.With(LabelOf(verdict)).Inc();
        };
        _held = sink =>
        {
            if (state.Log.Status.Role == LogRole.Leader)
                ObserveHeld(state.View, acl, traffic, sink);
        };
    }

    public void Dispose() => _observed.Dispose();

    private static string LabelOf(TrialVerdict verdict) => verdict switch
    {
        TrialVerdict.Released => "released",
        TrialVerdict.Unjudged => "unjudged",
        TrialVerdict.Rejected => "rejected",
        TrialVerdict.Postponed => "postponed",
    };

    private static string StateOf(RegisteredVersion version, RolloutTable rollouts, TrafficStore traffic)
    {
        if (rollouts.TrialOf(version.Service, version.Name) is not null)
            return "trial";
        if (version.VerdictIn(rollouts) != VersionVerdict.Rejected)
            return "waiting";

        return version.IsLastResort(rollouts, services => HeldCalls.AreIn(traffic, services)) ? "last_resort" : "rejected";
    }

    /// <summary><c>/metrics</c> needs no token, so it names only the services that the anonymous token may read.</summary>
    private void ObserveHeld(StateView view, IAclResolver acl, TrafficStore traffic, ObservationSink sink)
    {
        var visible = acl.Find(null) is { } anonymous ? new AclFilter(anonymous.Authorizer) : null;
        var counts = _registered.Of(view.Catalog)
            .Where(version => version.VerdictIn(view.Rollouts) != VersionVerdict.Released)
            .CountBy(version => (NameOf(version), StateOf(version, view.Rollouts, traffic)));
        foreach (var ((service, state), count) in counts)
        {
            var (name, ns) = service is null ? ("", "") : (QualifiedName.NameOf(service), QualifiedName.NamespaceOf(service));
            sink.Observe(count, name, ns, state);
        }

        string? NameOf(RegisteredVersion version) => visible?.Service(version.Service) == true ? version.Service : null;
    }
}
