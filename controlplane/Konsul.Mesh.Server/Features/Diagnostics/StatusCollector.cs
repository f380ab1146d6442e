using System.Text;
using Google.Protobuf;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Diagnostics.Refusals;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Asks every server of the datacenter about itself and its discovery streams.</summary>
internal sealed class StatusCollector(
    ReplicatedState state, DiscoveryService discovery, ServerCertificate certificate, MisdirectedClients misdirected,
    SheddingRecord shedding, Func<StorageStatus> storage, ProviderHealth providers, Func<IServerPeers?> peers, TimeProvider time)
{
    private const int MaxUnreadable = 50;

    /// <summary>How long a proxy may take to respond to an update.</summary>
    private static readonly TimeSpan AckTimeout = TimeSpan.FromSeconds(1);

    public required RecentRefusals Refusals { get; init; }

    /// <summary>This server's, and those of the agents that it serves.</summary>
    public required Func<IEnumerable<ReportedCondition>> Conditions { get; init; }

    /// <param name="body">The service of <see cref="CollectAsync"/>.</param>
    public byte[] OnCall(ReadOnlyMemory<byte> body) => Own(Encoding.UTF8.GetString(body.Span)).ToByteArray();

    private ServerStatus Own(string service)
    {
        var (now, name) = (time.GetUtcNow(), "." + ResourceNames.ClusterOf(service, datacenter: ""));
        var streams = discovery.ConnectedProxies.Select(proxy => new StreamStatus
        {
            Node = proxy.Node,
            ProxyId = proxy.ProxyId,
            Version = DisplayText.Of(proxy.Version),
            MissingFeatures = { ProxyFeatures.Current.Except(proxy.Features) },
            Sent = proxy.Types.Sum(t => t.Sent),
            Responded = proxy.Types.Sum(t => t.Acked + t.Nacked),
            NackError = DisplayText.Of(proxy.Types.Select(t => t.LastNackError).FirstOrDefault(e => e is not null) ?? "", 300),
            SettingErrors = { proxy.SettingErrors },
            UnreadableClusters =
            {
                proxy.UnreadableClusters.OrderByDescending(c => $".{c}".Contains(name, StringComparison.Ordinal)).Take(MaxUnreadable),
            },
        });
        return new ServerStatus
        {
            NowMs = now.ToUnixTimeMilliseconds(),
            CertificateExpiryMs = (now + certificate.RemainingLife)?.ToUnixTimeMilliseconds() ?? 0,
            MisdirectedClients = { misdirected.Recent },
            Streams = { streams },
            Storage = storage(),
            ShedsLoad = shedding.IsRecent,
            ProviderFailures = { providers.RecentFailures() },
            Conditions = { Conditions() },
            Refusals = { Refusals.Recent },
        };
    }

    /// <summary>If an update is in flight, asks twice. Afterwards <c>Sent</c> counts only what should have been acknowledged.</summary>
    /// <param name="service">Its clusters come first among each stream's unreadable ones. May be empty.</param>
    public async Task<IReadOnlyList<ServerReport>> CollectAsync(string service, CancellationToken cancellation)
    {
        var first = await QueryAllAsync(service, cancellation);
        var waiting = first.SelectMany(s => s.Status?.Streams ?? []).Where(s => s.Sent > s.Responded)
            .ToLookup(s => (s.Node, s.ProxyId), s => s.Sent);
        if (waiting.Count == 0)
            return first;
        await Task.Delay(AckTimeout, time, cancellation);
        var second = await QueryAllAsync(service, cancellation);
        foreach (var stream in second.SelectMany(s => s.Status?.Streams ?? []))
            stream.Sent = Math.Min(stream.Sent, waiting[(stream.Node, stream.ProxyId)].FirstOrDefault());
        return second;
    }

    private async Task<ServerReport[]> QueryAllAsync(string service, CancellationToken cancellation)
    {
        // On etcd, a server's name is its ID.
        var ownId = state.Consensus is { } raft ? ServerId.Format(raft.Consensus.Self) : state.NodeName;
        var others = state.View.Cluster.Servers.Where(s => s.Id != ownId).Select(s => QueryAsync(s, service, cancellation));
        return [new ServerReport(state.NodeName, Own(service), TimeSpan.Zero) { Id = ownId }, .. await Task.WhenAll(others)];
    }

    private async Task<ServerReport> QueryAsync(ServerMember server, string service, CancellationToken cancellation)
    {
        var sent = time.GetUtcNow().ToUnixTimeMilliseconds();
        var call = peers()?.CallAsync(server, PeerCallKind.GetStatus, Encoding.UTF8.GetBytes(service), cancellation);
        if (call is null || await call is not { IsEmpty: false } body)
            return new ServerReport(server.Name, null, TimeSpan.Zero) { Id = server.Id };
        var received = Math.Max(sent, time.GetUtcNow().ToUnixTimeMilliseconds());
        var status = ServerStatus.Parser.ParseFrom(body.Span);

        // Count only the skew beyond the round trip time.
        var skew = TimeSpan.FromMilliseconds(status.NowMs - Math.Clamp(status.NowMs, sent, received));
        return new ServerReport(server.Name, status, skew) { Id = server.Id };
    }
}
