using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model.Catalog;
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

    /// <summary>Reaping drops added checks, which a returning proxy cannot restore.</summary>
    public static readonly TimeSpan ReapCustomizedAfter = TimeSpan.FromMinutes(30);

    /// <summary>With more silent workloads than this, a partition is likelier than their death, and reaping is suspended.</summary>
    private const int MaxSilentPercent = 15;

    private readonly NodeProjection<string> _empty = new((catalog, node) =>
        WorkloadNodes.Is(node) && !catalog.InstancesOn(node.Name).Any() && !catalog.Checks(node.Name).Any() ? [node.Name] : []);

    private Dictionary<ProxyKey, (HealthCheck Check, long Since, bool WasHeard)> _absent = [];
    private IReadOnlySet<ProxyKey>? _heard;
    private IReadOnlyList<HealthCheck>? _checks;
    private int _monitored;
    private long _evaluatedAt;
    private HashSet<string> _emptyNodes = [];
    private long _suspendedAt = time.GetTimestamp();

    public void Reset() => (_absent, _heard, _emptyNodes) = ([], null, []);

    /// <param name="catalog">Read before the heartbeats were collected, so that nothing in it is newer than they are.</param>
    /// <param name="heard">The recent heartbeats of all servers. Immutable.</param>
    /// <param name="grace">Added to <see cref="FirstHeartbeatTimeout"/>.</param>
    public (List<CheckUpdate> Critical, List<Deregister> Reaped) Evaluate(
        CatalogView catalog, IReadOnlySet<ProxyKey> heard, TimeSpan grace = default)
    {
        var now = time.GetTimestamp();
        if (heard != _heard || checks.All(catalog) != _checks)
            FindAbsent(catalog, heard, now);
        _evaluatedAt = now;

        (List<CheckUpdate> critical, List<Deregister> reaped) = ([], []);
        List<(HealthCheck Check, TimeSpan Silence)> silent = [];
        foreach (var (check, since, wasHeard) in _absent.Values)
        {
            if (time.GetElapsedTime(since, now) is var silence && silence >= (wasHeard ? CriticalAfter : FirstHeartbeatTimeout + grace))
                silent.Add((check, silence));
        }

        if (silent.Count * 100 > _monitored * MaxSilentPercent)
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
        (var before, _emptyNodes) = (_emptyNodes, [.. _empty.Of(catalog)]);
        return [.. _emptyNodes.Where(before.Contains).Select(n => new Deregister { Node = n })];
    }

    private void FindAbsent(CatalogView catalog, IReadOnlySet<ProxyKey> heard, long now)
    {
        (var before, _absent, _monitored, _checks) = (_absent, [], 0, checks.All(catalog));
        foreach (var check in _checks.Where(c => c.Definition.Ttl == WorkloadChecks.MonitoredTtl))
        {
            _monitored++;
            if (Heartbeats.KeyOf(check) is var key && !heard.Contains(key))
            {
                _absent[key] = before.TryGetValue(key, out var known) ? known with { Check = check }
                    : _heard?.Contains(key) == true ? (check, _evaluatedAt, true)
                    : (check, now, false);
            }
        }

        _heard = heard;
    }

    private static CheckUpdate NoHeartbeat(HealthCheck check) => new()
    {
        Node = check.Node,
        CheckId = check.CheckId,
        Status = CheckStatus.Critical,
        Output = LivenessChecks.NoHeartbeat,
        Cause = CheckCause.NoHeartbeat,
    };

    /// <summary>Only a registration that 0.1.0 stored has a DeregisterCriticalServiceAfter of its own.</summary>
    private static TimeSpan ReapDelay(CatalogView catalog, HealthCheck check) =>
        SidecarTranslator.WithSidecar(catalog, check.Node, check.ServiceId).SelectMany(id => catalog.ChecksOf(check.Node, id))
            .Any(c => c.ServiceId.Length > 0 && c.CheckId != check.CheckId && c.Type is not (CheckKind.Sidecar or CheckKind.Alias))
            ? ReapCustomizedAfter
            : check.Definition.DeregisterCriticalServiceAfter;
}
