using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Proxies;

/// <summary>
/// <c>/v1/mesh/proxies</c>: connected proxies and their sync status. <c>?proxy=ID</c> selects one and adds its expected resource versions.
/// </summary>
/// <param name="listConnected">Lists the proxies of every reachable server, given a proxy ID or empty for all.</param>
internal sealed class MeshEndpoints(ReplicatedState state, Func<string, CancellationToken, Task<List<ProxyConnection>>> listConnected)
    : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute(ProxyRoutes.List.Path) { AllNamespaces = true }.Get(RouteRule.Filtered, ProxiesAsync)];

    private async Task ProxiesAsync(ApiContext context)
    {
        var only = context.Query.Value("proxy");
        if (context.Query.Has("consistent"))
        {
            await state.BarrierAsync(context.Aborted);
            context.SetReadHeaders(state.View.Index);
        }

        var all = await listConnected(only, context.Aborted);
        var seesTokens = context.Access.Allows(AclResource.Acl, AclAccess.Read, "");
        var proxies = all
            .Where(proxy => IsListed(context, proxy))
            .Where(proxy => Sees(context, proxy, withVersions: only.Length > 0))
            .Select(proxy => proxy with { UnreadableServices = [.. proxy.UnreadableServices.Select(name => Shown(context, name))] })
            .Select(proxy => seesTokens ? proxy : proxy with { TokenAccessor = "" })
            .OrderBy(proxy => proxy.ProxyId, StringComparer.Ordinal)
            .ToList();

        // Anonymous callers are told too. The header says nothing about a name or a namespace that they have asked for.
        if (only.Length == 0 && proxies.Count == 0 && all.Count > 0 && !all.Exists(proxy => Sees(context, proxy, withVersions: false)))
            context.Http.Response.Headers[ProxyRoutes.AllHiddenHeader] = "true";
        await context.JsonAsync(proxies, MeshJson.Default.IReadOnlyListProxyConnection);
    }

    /// <summary>The default namespace lists the proxies of all namespaces, as released clients expect.</summary>
    private static bool IsListed(ApiContext context, ProxyConnection proxy) =>
        context.Namespace.Length == 0 || context.Includes(QualifiedName.NamespaceOf(proxy.Service));

    private static string Shown(ApiContext context, string service) =>
        context.Access.Allows(AclResource.Service, AclAccess.Read, service) ? service : "";

    private static bool Sees(ApiContext context, ProxyConnection proxy, bool withVersions)
    {
        if (!context.Sees.Node(proxy.Node) || !context.Sees.Service(proxy.Service))
            return false;
        if (!withVersions)
            return true;

        // Resources name other services: they are for those who may read the whole namespace, or open that stream.
        return context.Sees.WholeNamespace(QualifiedName.NamespaceOf(proxy.Service))
            || context.Sees.Note(context.Access.Allows(AclResource.Service, AclAccess.Write, proxy.Service));
    }
}
