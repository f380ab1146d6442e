using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>
/// The leader's failure detector for self-registered workloads. Without heartbeats an instance turns critical, is then reaped, and
/// its empty node follows. A proxy that was only cut off registers again. Not thread-safe.
/// </summary>
internal sealed class WorkloadLiveness(WorkloadChecks checks, TimeProvider time)
{
    public static readonly TimeSpan CriticalAfter = TimeSpan.FromSeconds(5);

    /// <summary>How long a new leader waits for a first heartbeat, so that a control plane outage turns no instance critical.</summary>
    public static readonly TimeSpan FirstHeartbeatTimeout = TimeSpan.FromSeconds(18);

    public static readonly TimeSpan ReapAfter = TimeSpan.FromMinutes(5);

    /// <summary>Reaping drops maintenance mode and added checks, which a returning proxy cannot restore.</summary>
    public static readonly TimeSpan ReapCustomizedAfter = TimeSpan.FromMinutes(30);

    /// <summary>With more silent workloads than this, a partition is likelier than their death, and reaping is suspended.</summary>
    private const int MaxSilentPercent = 15;

    private readonly ServerNodes _nodes = new(WorkloadNodes.Is);
    private Dictionary<ProxyKey, (long At, bool WasHeard)> _last = [];
    private HashSet<string> _emptyNodes = [];
    private long _suspendedAt = time.GetTimestamp();

    public void Reset() => (_last, _emptyNodes) = ([], []);

    /// <param name="catalog">Read before the heartbeats were collected, so that nothing in it is newer than they are.</param>
    /// <param name="heard">The recent heartbeats of all servers.</param>
    public (List<CheckUpdate> Critical, List<Deregister> Reaped) Evaluate(CatalogView catalog, IReadOnlySet<ProxyKey> heard)
    {
        var (now, before) = (time.GetTimestamp(), _last);
        (List<CheckUpdate> critical, List<Deregister> reaped) = ([], []);
        _last = new(before.Count);
        List<(HealthCheck Check, TimeSpan Silence)> silent = [];
        foreach (var check in checks.All(catalog).Where(WorkloadChecks.IsMonitored))
        {
            var key = Heartbeats.KeyOf(check);
            var (at, wasHeard) = _last[key] = heard.Contains(key) ? (now, true) : before.GetValueOrDefault(key, (now, false));
            if (time.GetElapsedTime(at, now) is var silence && silence >= (wasHeard ? CriticalAfter : FirstHeartbeatTimeout))
                silent.Add((check, silence));
        }

        if (silent.Count * 100 > _last.Count * MaxSilentPercent)
            _suspendedAt = now;

        // Workloads return from a partition one by one, so the last of them get the whole delay again.
        var mayReap = time.GetElapsedTime(_suspendedAt, now) >= ReapAfter;
        foreach (var (check, silence) in silent)
        {
            if (silence >= (mayReap ? ReapAfter : AgentLiveness.ReapAfter) && silence >= ReapDelay(catalog, check))
            {
                var ids = SidecarTranslator.WithSidecar(catalog, check.Node, check.ServiceId);
                reaped.Add(new Deregister { Node = check.Node, ServiceIds = [.. ids] });
            }
            else
            {
                // The sidecar's alias goes with it: it is otherwise updated by heartbeats.
                critical.AddRange(catalog.ChecksOf(check.Node, SidecarTranslator.IdOf(check.ServiceId))
                    .Where(c => c.Definition.AliasService == check.ServiceId).Prepend(check).Where(c => c.Status != CheckStatus.Critical)
                    .Select(NoHeartbeat));
            }
        }

        return (critical, reaped);
    }

    /// <summary>Workload nodes that were empty at the previous call too.</summary>
    public List<Deregister> EmptyNodes(CatalogView catalog)
    {
        var before = _emptyNodes;
        _emptyNodes = [.. _nodes.In(catalog).Where(n => !catalog.InstancesOn(n).Any() && !catalog.Checks(n).Any())];
        return [.. _emptyNodes.Where(before.Contains).Select(n => new Deregister { Node = n })];
    }

    private static CheckUpdate NoHeartbeat(HealthCheck check) =>
        new() { Node = check.Node, CheckId = check.CheckId, Status = CheckStatus.Critical, Output = LivenessChecks.NoHeartbeat };

    /// <summary>A 0.1.0 proxy never registers again, so its own, long DeregisterCriticalServiceAfter applies.</summary>
    private static TimeSpan ReapDelay(CatalogView catalog, HealthCheck check) =>
        SidecarTranslator.WithSidecar(catalog, check.Node, check.ServiceId).SelectMany(id => catalog.ChecksOf(check.Node, id))
            .Any(c => c.ServiceId.Length > 0 && c.CheckId != check.CheckId && c.Type is not (CheckKind.Sidecar or CheckKind.Alias))
            ? ReapCustomizedAfter
            : check.Definition.DeregisterCriticalServiceAfter;
}
