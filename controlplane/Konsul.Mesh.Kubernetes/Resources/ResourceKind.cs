using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.ConfigFiles;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>A kind of custom resource that becomes config entries.</summary>
internal sealed class ResourceKind(string name, ResourceType type)
{
    public const string Group = "konsul.io";

    public static readonly ResourceKind HttpRoute = new("HTTPRoute", new(RouteParser.Group, "v1", "httproutes"));

    public static readonly ResourceKind GrpcRoute = new("GRPCRoute", new(RouteParser.Group, "v1", "grpcroutes"));
    public static readonly ResourceKind TlsRoute = new("TLSRoute", GatewayTypes.TlsRoutes);
    public static readonly ResourceKind TcpRoute = new("TCPRoute", GatewayTypes.TcpRoutes);

    /// <summary>One for each kind of config entry.</summary>
    public static readonly IReadOnlyList<ResourceKind> Entries =
    [
        Own("ExportedServices", "exportedservices"),
        Own("IngressGateway", "ingressgateways"),
        Own("JWTProvider", "jwtproviders"),
        Own("Mesh", "meshes"),
        Own("ProxyDefaults", "proxydefaults"),
        Own("RateLimit", "ratelimits"),
        Own("ServiceDefaults", "servicedefaults"),
        Own("ServiceIntentions", "serviceintentions"),
        Own("ServiceResolver", "serviceresolvers"),
        Own("ServiceRouter", "servicerouters"),
        Own("ServiceSplitter", "servicesplitters"),
        Own("TerminatingGateway", "terminatinggateways"),
    ];

    public static readonly IReadOnlyList<ResourceKind> Routes = [GrpcRoute, HttpRoute, TcpRoute, TlsRoute];

    public static readonly IReadOnlyList<ResourceKind> All = [.. Entries, .. Routes];

    public string Name => name;

    public ResourceType Type => type;

    /// <summary>Null for a route.</summary>
    public string? EntryKind { get; } = KubernetesResources.EntryKind(name);

    /// <summary>Whether it is a route for connections, which only Gateways take.</summary>
    public bool RoutesConnections => this == TlsRoute || this == TcpRoute;

    private static ResourceKind Own(string name, string plural) => new(name, new(Group, "v1alpha1", plural));
}

internal readonly record struct ResourceId(ResourceKind Kind, string Namespace, string Name)
{
    public override string ToString() => $"{Kind.Name} {Namespace}/{Name}";
}
