using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>The composition of live traffic.</summary>
internal sealed partial class KonsulServer
{
    private ReportHub _reportHub = null!;
    private TrafficReplicator _replicator = null!;

    /// <summary>The traffic that the datacenter's proxies have reported.</summary>
    internal TrafficStore Traffic { get; private set; } = null!;

    private void BuildTraffic(ServerParts parts, ReplicatedState state)
    {
        Traffic = new TrafficStore(_settings.Traffic, _settings.Datacenter, () => state.View, parts.Time);
        Own(Traffic.Observe(parts.Metrics));
        _reportHub = new ReportHub(parts.Time);
        _replicator = new TrafficReplicator(Traffic, state, parts.Time, parts.Logging.Factory.CreateLogger<TrafficReplicator>());
    }

    private TrafficService BuildReports(ServerParts parts, ReplicatedState state, CallerIdentity callers) =>
        new(Traffic, _reportHub, _replicator, callers, state, parts.Time, parts.Logging.Factory.CreateLogger<TrafficService>());

    private IEndpoints[] TrafficRoutes(ServerParts parts, ReplicatedState state) =>
        [new TrafficEndpoints(Traffic, state), new TapEndpoints(_reportHub, _replicator, state, parts.Time, _clients.Closing)];

    private byte[]? OnTrafficCall(ushort kind, ReadOnlyMemory<byte> body) => kind switch
    {
        PeerCallKind.PullTraffic => _replicator.OnPull(body),
        PeerCallKind.CopyTraffic => _replicator.OnCopy(body),
        PeerCallKind.PollTap => _reportHub.OnPoll(body),
        _ => null,
    };
}
