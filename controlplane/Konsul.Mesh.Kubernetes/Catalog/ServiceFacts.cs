using System.Net;
using k8s.Models;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>How a Kubernetes Service maps to services of the catalog.</summary>
internal static class ServiceFacts
{
    public const string MeshGateway = "mesh-gateway";
    public const string IngressGateway = "ingress-gateway";
    public const string TerminatingGateway = "terminating-gateway";

    /// <summary>Names in the default namespace that no pod or Service may take.</summary>
    public static IReadOnlyList<string> ReservedNames { get; } = [Names.ServerService, MeshGateway, IngressGateway, TerminatingGateway];

    /// <summary>An ExternalName Service has none.</summary>
    public static IEnumerable<V1ServicePort> TcpPorts(this V1Service service) =>
        (service.Spec.Ports ?? []).Where(p => p.Protocol is null or "TCP" && service.Spec.Type != "ExternalName");

    /// <summary>
    /// The qualified names of its catalog services, each with its port. A port has several while it is being renamed, of which the one with
    /// its addresses comes first.
    /// </summary>
    public static IEnumerable<(string Name, V1ServicePort Port)> CatalogPorts(this V1Service service) =>
        PortAliases.Addressed(service).Concat(PortAliases.Unaddressed(service));

    /// <summary>The Service of a catalog service's unqualified name. A Kubernetes name has no '_', which starts the port's name.</summary>
    public static string ServiceOf(string name) => name.Split('_')[0];

    /// <summary>The TCP ports, each with the qualified name that the Service gives it.</summary>
    public static IEnumerable<(string Name, V1ServicePort Port)> NamedPorts(this V1Service service)
    {
        var number = DefaultPort.Of(service)?.Port;
        return service.TcpPorts()
            .Select(p => (KubernetesCatalog.ServiceName(service.Namespace(), service.Name(), p.Port == number, p.Name), p));
    }

    public static bool IsExposed(this V1Service service) =>
        service.Spec is { Type: "NodePort" or "LoadBalancer" } or { ExternalIPs.Count: > 0 };

    public static bool IsNodeLocal(this V1Service service) => service.Spec.InternalTrafficPolicy == "Local";

    /// <summary>Null if a service of the catalog may have this name, else the reason.</summary>
    public static string? CheckName(string ns, string name) =>
        Names.CheckName(name) ?? (Names.CheckName(CatalogService.ProxyName(name)) is not null ? "is too long"
            : ReservedNames.Contains(QualifiedName.Of(ns, name)) ? "is reserved"
            : null);

    public static bool HasSelector(this V1Service service) => service.Spec is { Selector.Count: > 0, Type: not "ExternalName" };

    public static bool Selects(this V1Service service, V1Pod pod) =>
        service.HasSelector() && service.Spec.Selector.All(label => pod.GetLabel(label.Key) == label.Value);

    /// <summary>Empty for a headless Service.</summary>
    public static IEnumerable<IPAddress> ClusterAddresses(this V1Service service) =>
        ServiceAddresses.Parse(service.Spec.ClusterIPs ?? [service.Spec.ClusterIP]);

    /// <summary>From appProtocol, else the name (PROTOCOL or PROTOCOL-SUFFIX), else the number.</summary>
    public static ServiceProtocol MeshProtocol(this V1ServicePort port) =>
        Named(port.AppProtocol) ?? Named(port.Name) ?? Named(port.Name?.Split('-')[0]) ?? port.Port switch
        {
            // FTP, SSH, SMTP, MySQL and NATS servers speak first, so protocol detection would wait for the client in vain.
            21 or 22 or 25 or 587 or 3306 or 4222 => ServiceProtocol.Tcp,
            _ => ServiceProtocol.Auto,
        };

    /// <summary>Null if it has no appProtocol, or an unknown one.</summary>
    public static ServiceProtocol? AppProtocolOf(this V1ServicePort port) => Named(port.AppProtocol);

    /// <summary>What <see cref="MeshProtocol"/> goes by, for messages.</summary>
    public static string ProtocolSource(this V1ServicePort port)
    {
        if (port.AppProtocolOf() is not null)
            return $"the appProtocol {port.AppProtocol}";
        var isNamed = (Named(port.Name) ?? Named(port.Name?.Split('-')[0])) is not null;
        return isNamed ? $"the port name {port.Name}" : "the port number of another protocol";
    }

    private static ServiceProtocol? Named(string? word) => word?.ToLowerInvariant() switch
    {
        "http" or "ws" or "kubernetes.io/ws" => ServiceProtocol.Http,
        "http2" or "h2c" or "kubernetes.io/h2c" => ServiceProtocol.Http2,
        "grpc" => ServiceProtocol.Grpc,
        "tcp" or "tls" or "https" or "wss" or "kubernetes.io/wss" or "mysql" or "postgres" or "postgresql" or "redis" or "mongo"
            or "mongodb" or "smtp" => ServiceProtocol.Tcp,
        { } other when other.StartsWith("grpc-web", StringComparison.Ordinal) => ServiceProtocol.Auto,
        _ => null,
    };
}
