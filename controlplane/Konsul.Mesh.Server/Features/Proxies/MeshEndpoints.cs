using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Proxies;

/// <summary>
/// <c>/v1/mesh/proxies</c>: connected proxies and their sync status. <c>?proxy=ID</c> selects one and adds its expected resource versions.
/// </summary>
/// <param name="queryPeers">Fetches the list from every reachable peer, given a proxy ID or empty for all.</param>
internal sealed class MeshEndpoints(
    DiscoveryService discovery, Func<ReadOnlyMemory<byte>, CancellationToken, Task<IReadOnlyList<ReadOnlyMemory<byte>>>> queryPeers)
    : IEndpoints
{
    public IEnumerable<ApiRoute> Routes => [new ApiRoute("/v1/mesh/proxies").Get(RouteRule.Filtered, ProxiesAsync)];

    private async Task ProxiesAsync(ApiContext context)
    {
        var only = context.Query.Value("proxy");
        var lists = await queryPeers(Encoding.UTF8.GetBytes(only), context.Aborted);
        var proxies = lists.Prepend(ConnectedProxyResponse.ToJson(discovery, only)).SelectMany(Elements)
            .Where(p => Sees(context, p.GetProperty("Node").GetString()!, p.GetProperty("Service").GetString()!, resources: only.Length > 0))
            .OrderBy(p => p.GetProperty("ProxyID").GetString(), StringComparer.Ordinal);
        await context.JsonAsync(w => w.WriteList(proxies, static (writer, proxy) => proxy.WriteTo(writer)));
    }

    /// <summary>Resources name other services: they are for those who may read the whole namespace, or open that stream.</summary>
    private static bool Sees(ApiContext context, string node, string service, bool resources) =>
        context.Sees.Node(node) && context.Sees.Service(service)
        && (!resources || context.Sees.WholeNamespace(QualifiedName.NamespaceOf(service))
            || context.Sees.Note(context.Access.Allows(AclResource.Service, AclAccess.Write, service)));

    private static IEnumerable<JsonElement> Elements(ReadOnlyMemory<byte> list)
    {
        var reader = new Utf8JsonReader(list.Span);
        return JsonElement.ParseValue(ref reader).EnumerateArray();
    }
}
