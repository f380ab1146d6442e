using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Diagnostics;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>The composition of live traffic and diagnostics.</summary>
internal sealed partial class KonsulServer
{
    private ReportHub _reportHub = null!;
    private TrafficReplicator _replicator = null!;
    private MisdirectedClients _misdirected = null!;
    private StatusCollector _statuses = null!;

    /// <summary>The traffic that the datacenter's proxies have reported.</summary>
    internal TrafficStore Traffic { get; private set; } = null!;

    private void BuildObservability(ServerParts parts, ReplicatedState state, DiscoveryService discovery, ServerCertificate certificate)
    {
        _misdirected = new MisdirectedClients(parts.Time);
        _statuses = new StatusCollector(state, discovery, certificate, _misdirected, () => _peers, parts.Time);
        Traffic = new TrafficStore(_settings.Traffic, _settings.Datacenter, () => state.View, parts.Time);
        Own(new TrafficMetrics(parts.Metrics) { Store = Traffic });
        _reportHub = new ReportHub(parts.Time);
        _replicator = new TrafficReplicator(Traffic, state, parts.Time, parts.Logging.Factory.CreateLogger<TrafficReplicator>());
    }

    private TrafficService BuildReports(ServerParts parts, ReplicatedState state, CallerIdentity callers) =>
        new(Traffic, _reportHub, _replicator, callers, state, parts.Time, parts.Logging.Factory.CreateLogger<TrafficService>());

    private IEndpoints[] ObservabilityRoutes(ServerParts parts, ReplicatedState state, DiscoveryService discovery, DatacenterLinks links) =>
    [
        new TrafficEndpoints(Traffic, state),
        new TapEndpoints(_reportHub, _replicator, state, parts.Time, _clients.Closing),
        new DiagnosticsEndpoints(state, _statuses, Traffic, links, discovery.Options, _settings.Ca, HealthAsync, parts.Time),
    ];

    private Task<ClusterHealth> HealthAsync(CancellationToken cancellation) =>
        _membership?.HealthAsync(cancellation) ?? Task.FromResult(ClusterHealth.Unknown);

    private byte[]? OnObservabilityCall(ushort kind, ReadOnlyMemory<byte> body) => kind switch
    {
        PeerCallKind.PullTraffic => _replicator.OnPull(body),
        PeerCallKind.CopyTraffic => _replicator.OnCopy(body),
        PeerCallKind.PollTap => _reportHub.OnPoll(body),
        PeerCallKind.GetStatus => _statuses.OnCall(),
        _ => null,
    };
}
