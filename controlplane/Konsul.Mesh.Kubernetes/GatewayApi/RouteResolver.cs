using System.Net;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>A port of a Service.</summary>
/// <param name="Service">Its qualified name in the catalog.</param>
/// <param name="Port">The Service's port number.</param>
/// <param name="Protocol">The protocol that the Service declares, or auto.</param>
internal sealed record ServicePort(string Service, int Port, string Protocol)
{
    /// <summary>For a Gateway: IP:PORT of the ready endpoints that are not pods of the namespace, separated by spaces.</summary>
    public string Addresses { get; init; } = "";

    /// <summary>For a Gateway: the valid policy that makes it speak TLS to the pods.</summary>
    public BackendTlsPolicy? TlsPolicy { get; init; }
}

/// <summary>Resolves a route's references to catalog services.</summary>
internal sealed class RouteResolver(ClusterCache cache)
{
    /// <summary>v1beta1 is served by every Gateway API release that has v1 routes.</summary>
    public static readonly ResourceType ReferenceGrants = new(RouteParser.Group, "v1beta1", "referencegrants") { OtherVersion = "v1" };

    private readonly ResourceCache<CustomResource> _grants = cache.Watch(ReferenceGrants);

    /// <summary>The ports that the reference selects, except those declared as plain TCP.</summary>
    public (IReadOnlyList<ServicePort> Ports, Problem? Problem) Parent(RouteSpec.Parent parent)
    {
        var service = cache.Services.Get(parent.Namespace, parent.Name);
        var ports = Ports(service, p => (parent.Port ?? p.Port) == p.Port && (parent.SectionName ?? p.Name) == p.Name);
        var problem = service is null ? "does not exist"
            : service.Spec.ClusterIP == "None" || service.Spec.Type == "ExternalName" ? "has no cluster IP"
            : ports.Count == 0 ? "has no matching TCP port"
            : ports.RemoveAll(p => p.Protocol == "tcp") > 0 && ports.Count == 0 ? "declares a protocol other than HTTP for this port"
            : null;
        return problem is null ? (ports, null)
            : ([], new("NoMatchingParent", $"{parent.Field}: Service {parent.Namespace}/{parent.Name} {problem}"));
    }

    /// <summary>A backend of a Service's route. Sidecars go by the port's appProtocol, name and number.</summary>
    public (ServicePort? Port, Problem? Problem) Backend(string kind, string ns, RouteSpec.Reference target)
    {
        var (found, problem) = Find(kind, ns, target);
        if (found is not var (port, declared))
            return (null, problem);
        return port.Protocol == "tcp" ? (null, NotHttp(target, declared.ProtocolSource())) : (port, null);
    }

    /// <summary>A backend of a Gateway's route. Only its appProtocol can say that it does not speak HTTP.</summary>
    /// <param name="takesConnections">Whether the route relays connections, which any port can take.</param>
    /// <param name="policies">Null for a route that passes the client's own TLS through, to which none applies.</param>
    /// <returns>No port and no problem while its policy has not been read.</returns>
    public (ServicePort? Port, Problem? Problem) BackendOfGateway(
        string kind, string ns, RouteSpec.Reference target, bool takesConnections, BackendTlsPolicies? policies)
    {
        var (found, problem) = Find(kind, ns, target);
        if (found is not var (port, declared))
            return (null, problem);

        var policy = policies?.Find(target, declared.Name ?? "");
        if (policy is { IsPending: true })
            return (null, null);
        if (policy is { Rejected: not null })
            return (null, Invalid(target, "InvalidBackendTLSPolicy", $"has the invalid BackendTLSPolicy {policy.Resource.Name()}"));
        if (policy is null && !takesConnections && declared.AppProtocolOf() == ServiceProtocol.Tcp)
            return (null, NotHttp(target, $"{declared.ProtocolSource()} and no BackendTLSPolicy"));
        return (WithAddresses(port, target) with { TlsPolicy = policy }, null);
    }

    public bool IsGranted(string kind, string ns, string targetKind, string targetNamespace, string target) => targetNamespace == ns
        || _grants.InNamespace(targetNamespace).Any(grant => ReferenceGrant.Permits(grant.Spec, kind, ns, targetKind, target));

    /// <summary>Sets <see cref="ServicePort.Addresses"/>, which only a Service without a selector has.</summary>
    private ServicePort WithAddresses(ServicePort port, RouteSpec.Reference target)
    {
        if (cache.Services.Get(target.Namespace, target.Name) is not { } service || service.HasSelector())
            return port;

        var name = service.TcpPorts().FirstOrDefault(p => p.Port == port.Port)?.Name ?? "";
        var pods = cache.Pods.InNamespace(target.Namespace).SelectMany(SliceEndpoint.TargetsOf).ToHashSet();
        var addresses =
            from slice in cache.EndpointSlices.InNamespace(target.Namespace)
            where SliceEndpoint.ServiceOf(slice) == target.Name
            from listed in slice.Ports ?? []
            where (listed.Name ?? "") == name && listed.Port is not null
            from endpoint in SliceEndpoint.Of(slice)
            where endpoint is { Ready: true, IsAddress: true } && !pods.Contains(endpoint.Target)
            select new IPEndPoint(IPAddress.Parse(endpoint.Target[1..^1]), listed.Port!.Value).ToString();
        return port with { Addresses = string.Join(' ', addresses.Distinct().Order(StringComparer.Ordinal)) };
    }

    private static Problem Invalid(RouteSpec.Reference target, string reason, string text) =>
        new(reason, $"{target.Field}: Service {target.Namespace}/{target.Name} {text}");

    private static Problem NotHttp(RouteSpec.Reference target, string cause) => Invalid(
        target, "UnsupportedProtocol", $"has {cause}, so port {target.Port} does not take HTTP; if it does, set its appProtocol to http");

    private ((ServicePort Port, V1ServicePort Declared)? Found, Problem? Problem) Find(string kind, string ns, RouteSpec.Reference target)
    {
        if (!target.IsService)
            return (null, new("InvalidKind", $"{target.Field}: only Services are supported"));

        // Checked first, so that a route's status does not reveal which Services another namespace has.
        if (!IsGranted(kind, ns, "Service", target.Namespace, target.Name))
            return (null, Invalid(target, "RefNotPermitted", $"needs a ReferenceGrant for {kind}s in namespace {ns}"));
        if (cache.Services.Get(target.Namespace, target.Name) is not { } service)
            return (null, Invalid(target, "BackendNotFound", "does not exist"));
        if (service.Spec.Type == "ExternalName")
            return (null, Invalid(target, "InvalidKind", "is of type ExternalName"));
        if (service.GetLabel(Annotations.Gateway) is not null)
            return (null, Invalid(target, "InvalidKind", "belongs to a Gateway"));
        if (Ports(service, p => p.Port == target.Port) is not [var port, ..])
            return (null, Invalid(target, "BackendNotFound", $"has no TCP port {target.Port}"));
        return ((port, service.TcpPorts().First(declared => declared.Port == port.Port)), null);
    }

    private static List<ServicePort> Ports(V1Service? service, Func<V1ServicePort, bool> selects) =>
    [
        .. (service?.CatalogPorts() ?? [])
            .Where(p => selects(p.Port) && !ServiceFacts.ReservedNames.Contains(p.Name))
            .Select(p => new ServicePort(p.Name, p.Port.Port, p.Port.MeshProtocol().ToString().ToLowerInvariant())),
    ];
}
