using System.Text.Json;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Streams;

namespace Konsul.Mesh.Server.Features.Proxies;

/// <summary>One server's part of <c>/v1/mesh/proxies</c>. Servers send theirs to each other in the JSON of the API.</summary>
internal static class ConnectedProxyResponse
{
    /// <param name="proxyId">Selects one proxy and adds its expected resource versions; empty lists all, without versions.</param>
    public static IReadOnlyList<ProxyConnection> Of(DiscoveryService discovery, string proxyId)
    {
        var selectsOne = proxyId.Length > 0;
        var proxies = discovery.ProxiesWithSyncedIndex().Where(proxy => !selectsOne || proxy.ProxyId == proxyId);
        return [.. proxies.Select(proxy => Describe(proxy, withVersions: selectsOne))];
    }

    public static byte[] ToJson(IReadOnlyList<ProxyConnection> proxies) =>
        JsonSerializer.SerializeToUtf8Bytes(proxies, MeshJson.Default.IReadOnlyListProxyConnection);

    public static IReadOnlyList<ProxyConnection> FromJson(ReadOnlyMemory<byte> json) =>
        JsonSerializer.Deserialize(json.Span, MeshJson.Default.IReadOnlyListProxyConnection) ?? [];

    private static ProxyConnection Describe(ConnectedProxy proxy, bool withVersions) => new()
    {
        ProxyId = proxy.ProxyId,
        Node = proxy.Node,
        Service = proxy.Service,
        Version = DisplayText.Of(proxy.Version),
        Features = proxy.Features,
        AdminAddress = DisplayText.Of(proxy.AdminAddress),
        MetricsAddress = DisplayText.Of(proxy.MetricsAddress),
        TokenAccessor = proxy.TokenAccessor,
        ConnectedSince = proxy.ConnectedSince,
        SyncedIndex = proxy.SyncedIndex,
        UnreadableServices = [.. proxy.UnreadableServices],
        Resources = [.. proxy.Types.Select(type => Describe(type, withVersions))],
    };

    private static ResourceSync Describe(ConnectedProxyType type, bool withVersions) => new()
    {
        Type = type.Type,
        Sent = type.Sent,
        Acked = type.Acked,
        Nacked = type.Nacked,
        LastNackError = type.LastNackError ?? "",
        Versions = withVersions ? type.Versions.ToDictionary() : null,
    };
}
