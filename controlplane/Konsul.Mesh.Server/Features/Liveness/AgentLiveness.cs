using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>The leader's failure detector for node agents: a silent node turns critical and is later reaped. Not thread-safe.</summary>
internal sealed class AgentLiveness(TimeProvider time)
{
    /// <summary>Consul's reconnect_timeout. An agent that returns later registers everything again.</summary>
    public static readonly TimeSpan ReapAfter = TimeSpan.FromHours(72);

    private readonly ServerNodes _nodes = new(AgentNodes.Is);
    private Dictionary<string, (long At, bool WasHeard)> _last = [];

    public void Reset() => _last = [];

    /// <param name="catalog">Read before the heartbeats were collected.</param>
    /// <param name="heard">The recent heartbeats of all servers.</param>
    public (List<CheckUpdate> Critical, List<Deregister> Reaped) Evaluate(CatalogView catalog, IReadOnlySet<ProxyKey> heard)
    {
        var (now, before) = (time.GetTimestamp(), _last);
        (List<CheckUpdate> critical, List<Deregister> reaped) = ([], []);
        _last = new(before.Count);
        foreach (var check in _nodes.In(catalog).Select(node => catalog.Check(node, LivenessChecks.NodeCheckId)).OfType<HealthCheck>())
        {
            var node = check.Node;
            var (at, wasHeard) = heard.Contains(Heartbeats.KeyOf(check)) ? (now, true) : before.GetValueOrDefault(node, (now, false));
            _last[node] = (at, wasHeard);
            var silence = time.GetElapsedTime(at, now);
            var limit = wasHeard ? WorkloadLiveness.CriticalAfter : WorkloadLiveness.FirstHeartbeatTimeout;
            if (silence >= ReapAfter)
                reaped.Add(new Deregister { Node = node });
            else if (silence >= limit && check.Status != CheckStatus.Critical)
                critical.Add(Gone(check));
        }

        return (critical, reaped);
    }

    private static CheckUpdate Gone(HealthCheck check) => new()
    {
        Node = check.Node,
        CheckId = check.CheckId,
        Status = CheckStatus.Critical,
        Output = LivenessChecks.NodeGone,
        Cause = CheckCause.NoHeartbeat,
    };
}
