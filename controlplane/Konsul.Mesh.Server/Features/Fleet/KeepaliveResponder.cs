using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Fleet;

/// <summary>
/// Responds to keepalives from local state. It accepts only a heartbeat that changes nothing; the proxy sends any other over HTTP, which
/// reads linearizably and says what is wrong. Thread-safe.
/// </summary>
internal sealed class KeepaliveResponder(
    ReplicatedState state, Heartbeats heartbeats, FleetPace pace, StreamBalancer balancer, Func<bool> hasLeader, TimeProvider time)
{
    /// <summary>A proxy that was asked to move and stayed has found no server with room.</summary>
    private static readonly TimeSpan ShedInterval = TimeSpan.FromHours(1);

    public KeepaliveAck Respond(Session session, Keepalive keepalive)
    {
        var ack = new KeepaliveAck
        {
            HasLeader = hasLeader(),
            IntervalMs = (uint)pace.KeepaliveInterval.TotalMilliseconds,
            ReconnectSpreadMs = (uint)pace.ReconnectSpread.TotalMilliseconds,
            HasRoom = balancer.HasRoom,
        };

        // Also without a leader: HTTP heartbeats would fail too, and the proxy is alive while it looks for another server.
        if (keepalive.Heartbeat is { } heartbeat && session.FindCheck(state.View.Catalog, heartbeat) is { } check)
        {
            heartbeats.Record(check);
            ack.HeartbeatAccepted = true;
        }

        if (session.IsEstablished && (session.ShedAt is not { } at || time.GetElapsedTime(at) >= ShedInterval) && balancer.TryShed())
            (ack.Shed, session.ShedAt) = (true, time.GetTimestamp());
        session.IsEstablished = true;
        return ack;
    }

    /// <summary>The state of one stream. Not thread-safe.</summary>
    /// <param name="service">The caller must have verified, for each keepalive, that the token may write it.</param>
    internal sealed class Session(ProxyKey proxy, string service)
    {
        private Heartbeat? _heartbeat;
        private HealthCheck? _check;
        private (ulong Nodes, ulong Services, ulong Checks) _indexes;
        private ulong _nodeIndex;

        /// <summary>A proxy that looks for a server with room sends only one keepalive.</summary>
        public bool IsEstablished { get; set; }

        public long? ShedAt { get; set; }

        /// <summary>Cached until the heartbeat or the proxy's node changes.</summary>
        public HealthCheck? FindCheck(CatalogView catalog, Heartbeat heartbeat)
        {
            var indexes = (catalog.NodesIndex, catalog.ServicesIndex, catalog.ChecksIndex);
            var nodeIndex = indexes == _indexes ? _nodeIndex : catalog.NodeIndex(proxy.Node);
            if (nodeIndex != _nodeIndex || !heartbeat.Equals(_heartbeat))
            {
                var status = heartbeat.Passing ? CheckStatus.Passing : CheckStatus.Critical;
                var check = WorkloadRegistry.FindUnchanged(catalog, proxy, heartbeat.ModifyIndex, status, heartbeat.Output);
                (_check, _heartbeat) = check?.QualifiedServiceName == service ? (check, heartbeat) : (null, null);
            }

            (_indexes, _nodeIndex) = (indexes, nodeIndex);
            return _check;
        }
    }
}
