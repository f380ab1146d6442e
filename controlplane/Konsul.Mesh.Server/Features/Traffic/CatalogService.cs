using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Peerings;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Catalog counts for a service or gateway. Sidecars count toward the service that they stand for.</summary>
/// <param name="Instances">Without sidecars, unless only those are registered.</param>
/// <param name="Healthy">Instances that are not critical.</param>
/// <param name="Meshed">Sidecars, gateways and Connect-native instances.</param>
/// <param name="Health">"passing" if all instances are, "critical" if all are, otherwise "warning". Held ones do not count.</param>
/// <param name="IsGateway">Of any kind.</param>
internal sealed record CatalogService(int Instances, int Healthy, int Meshed, string Health, bool IsGateway)
{
    /// <summary>Instances that are critical only because their version has not been released.</summary>
    public int Held { get; private init; }

    public static CatalogService Unknown { get; } = new(0, 0, 0, "unknown", false);

    /// <summary>By qualified name.</summary>
    public static Dictionary<string, CatalogService> All(CatalogView catalog) => catalog.AllInstances
        .GroupBy(ServiceOf)
        .Where(g => g.Key != Names.ServerService)
        .ToDictionary(g => g.Key, g => Of(catalog, [.. g]));

    /// <summary>One of <see cref="All"/>; null if it is not among them.</summary>
    public static CatalogService? Find(CatalogView catalog, string service)
    {
        var instances = catalog.Instances(service).Concat(catalog.ConnectInstances(service))
            .Where(i => ServiceOf(i) == service).DistinctBy(i => (i.Node, i.Id)).ToList();
        return instances.Count == 0 || service == Names.ServerService ? null : Of(catalog, instances);
    }

    /// <summary>Of a peer's instances, those that it offers to this mesh's proxies count as meshed.</summary>
    public static CatalogService Of(ImportedService import) =>
        Of([.. import.Instances.Select(instance => instance.Status)], import.Endpoints.Length, isGateway: false);

    private static string ServiceOf(ServiceInstance instance) =>
        instance is { Kind: ServiceKind.ConnectProxy, Proxy: { } proxy } ? proxy.DestinationServiceName : instance.QualifiedName;

    private static CatalogService Of(CatalogView catalog, List<ServiceInstance> all)
    {
        // Pods that their Service does not select count only if there is nothing else, and then as the healthy callers that they are.
        var selected = all.FindAll(i => catalog.StandingOf(i) != Standing.Unselected);
        all = selected.Count > 0 ? selected : all;
        var own = all.FindAll(i => i.Kind != ServiceKind.ConnectProxy) is { Count: > 0 } apps ? apps : all;
        var meshed = all.Count(i => i.Kind != ServiceKind.Typical || (i.ConnectNative && !i.IsProxyless()));
        var isGateway = all.Exists(i => i.Kind is not (ServiceKind.Typical or ServiceKind.ConnectProxy));
        var released = own.FindAll(i => catalog.StandingOf(i) != Standing.Held);
        var statuses = released.ConvertAll(i => selected.Count > 0 ? catalog.StatusOf(i.Node, i.Id) : CheckStatus.Passing);
        return Of(statuses, meshed, isGateway) with { Instances = own.Count, Held = own.Count - released.Count };
    }

    private static CatalogService Of(List<CheckStatus> statuses, int meshed, bool isGateway)
    {
        var healthy = statuses.Count(s => s != CheckStatus.Critical);
        var health = healthy == 0 ? "critical" : statuses.TrueForAll(s => s == CheckStatus.Passing) ? "passing" : "warning";
        return new CatalogService(statuses.Count, healthy, meshed, health, isGateway);
    }
}
