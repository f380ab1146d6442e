using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Asks the servers which trust bundle they and their proxies have.</summary>
/// <param name="authority">The roots in use on this server.</param>
/// <param name="discovery">The proxies connected to this server.</param>
/// <param name="queryPeers">Returns the <see cref="TrustReport"/> of every other server that responds.</param>
internal sealed class BundlePropagation(
    ReplicatedState state,
    CaManager authority,
    DiscoveryService discovery,
    Func<CancellationToken, Task<IReadOnlyList<ReadOnlyMemory<byte>>>> queryPeers)
{
    public TrustReport Own()
    {
        var (connected, behind) = discovery.TrustBundleHolders();
        return new TrustReport(authority.Index, connected, behind);
    }

    /// <summary>How many servers and connected proxies lack the roots of this index. Unreachable servers count as lacking them.</summary>
    public async Task<(int Servers, int Proxies)> MissingAsync(ulong index, CancellationToken cancellationToken)
    {
        var reports = await CollectAsync(cancellationToken);
        return (ServersOtherThan(reports.Count(r => r.Index >= index)), reports.Sum(r => r.Index >= index ? r.Behind : r.Proxies));
    }

    private int ServersOtherThan(int count) => Math.Max(Math.Max(state.View.Cluster.Servers.Count(), 1) - count, 0);

    private async Task<List<TrustReport>> CollectAsync(CancellationToken cancellationToken) =>
        [Own(), .. (await queryPeers(cancellationToken)).Select(TrustReport.TryRead).OfType<TrustReport>()];
}
