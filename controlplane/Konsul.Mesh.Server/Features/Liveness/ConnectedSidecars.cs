using System.Text;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>
/// Collects the sidecars that have a stream or a recent heartbeat on any server. An unresponsive server's last report is kept until its
/// sidecars have had time to fail over, so that they are not marked dead with it. Not thread-safe.
/// </summary>
internal sealed class ConnectedSidecars(
    ReplicatedState state, DiscoveryService discovery, Heartbeats heartbeats, IServerPeers peers, TimeProvider time, ILogger log)
{
    /// <summary>Cannot occur in a name or ID.</summary>
    private const char Separator = '\t';

    /// <summary>Heartbeats leave an unresponsive server well within this time; streams may take longer.</summary>
    private static readonly TimeSpan RememberFor = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, (IReadOnlyList<ProxyKey> Sidecars, long At)> _known = [];
    private int _incomplete;

    /// <returns>Null while a server that may have proxies does not report them.</returns>
    public async Task<IReadOnlySet<ProxyKey>?> CollectAsync(CancellationToken cancellationToken)
    {
        var answers = await peers.CallEachAsync(PeerCallKind.ListConnected, default, cancellationToken);
        foreach (var (server, answer) in answers)
        {
            if (!answer.IsEmpty)
                _known[server] = (Decode(answer.Span), time.GetTimestamp());
        }

        foreach (var gone in _known.Where(k => time.GetElapsedTime(k.Value.At) > SidecarLiveness.UnseenFor).Select(k => k.Key).ToList())
            _known.Remove(gone);
        if (peers.ServeWhileUnreachable && answers.FirstOrDefault(a => a.Response.IsEmpty).Server is { } silent)
        {
            if (++_incomplete % 60 == 10)
                log.LogWarning("Proxy liveness is suspended: server {Server} needs an upgrade, or its gRPC port is unreachable", silent);
            return null;
        }

        _incomplete = 0;
        var remote = _known.Values.SelectMany(k => time.GetElapsedTime(k.At) <= RememberFor
            ? k.Sidecars
            : k.Sidecars.Where(s => !s.Id.StartsWith(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal)));
        return Own(state.View.Catalog, discovery, heartbeats).Concat(remote).ToHashSet();
    }

    /// <summary>One line per sidecar. A leading blank line distinguishes an empty list from no response.</summary>
    public static byte[] Encode(CatalogView catalog, DiscoveryService discovery, Heartbeats heartbeats)
    {
        var text = new StringBuilder("\n");
        foreach (var (node, id) in Own(catalog, discovery, heartbeats))
            text.Append(node).Append(Separator).Append(id).Append('\n');
        return Encoding.UTF8.GetBytes(text.ToString());
    }

    private static IReadOnlyList<ProxyKey> Decode(ReadOnlySpan<byte> answer) =>
    [
        .. Encoding.UTF8.GetString(answer).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(Separator))
            .Where(parts => parts.Length == 2).Select(parts => new ProxyKey(parts[0], parts[1])),
    ];

    /// <summary>
    /// A closed stream counts until its sidecar has a liveness check. A sidecar that died between two polls would otherwise never get one.
    /// </summary>
    private static IEnumerable<ProxyKey> Own(CatalogView catalog, DiscoveryService discovery, Heartbeats heartbeats) =>
        discovery.ClosedWithin(SidecarLiveness.UnseenFor)
            .Where(n => catalog.Instance(n.Node, n.ProxyId) is { } proxy
                && catalog.Check(n.Node, SidecarLiveness.CheckIdOf(proxy.Id, proxy.Namespace)) is null)
            .Concat(discovery.ConnectedNames).Select(n => new ProxyKey(n.Node, n.ProxyId)).Concat(heartbeats.Recent());
}
