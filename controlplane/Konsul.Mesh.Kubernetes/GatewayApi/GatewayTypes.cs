using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>The resource types that matter only to Gateways, and that roles for earlier versions do not cover.</summary>
internal static class GatewayTypes
{
    public static readonly ResourceType BackendTlsPolicies = new(RouteParser.Group, "v1", "backendtlspolicies") { IsOptional = true };
    public static readonly ResourceType ListenerSets = new(RouteParser.Group, "v1", "listenersets") { IsOptional = true };
    public static readonly ResourceType RouteFilters = new(RouteFilterParser.Group, "v1alpha1", "routefilters") { IsOptional = true };

    /// <summary>The standard CRDs have it as v1 since Gateway API 1.6, and before that only the experimental ones had it.</summary>
    public static readonly ResourceType TcpRoutes =
        new(RouteParser.Group, "v1", "tcproutes") { IsOptional = true, OtherVersion = "v1alpha2" };

    /// <summary>The same since Gateway API 1.5.</summary>
    public static readonly ResourceType TlsRoutes =
        new(RouteParser.Group, "v1", "tlsroutes") { IsOptional = true, OtherVersion = "v1alpha2" };

    public static IReadOnlyList<ResourceType> All { get; } = [BackendTlsPolicies, ListenerSets, RouteFilters, TcpRoutes, TlsRoutes];
}
