using System.Net;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>A port of a Service.</summary>
/// <param name="Service">Its qualified name in the catalog.</param>
/// <param name="Port">The Service's port number.</param>
/// <param name="Protocol">The protocol that the Service declares, or auto.</param>
internal sealed record ServicePort(string Service, int Port, string Protocol)
{
    /// <summary>For a Gateway: IP:PORT of the ready endpoints that are not pods of the namespace, separated by spaces.</summary>
    public string Addresses { get; init; } = "";
}

/// <summary>Resolves a route's references to catalog services.</summary>
internal sealed class RouteResolver(ClusterCache cache)
{
    /// <summary>v1beta1 is served by every Gateway API release that has v1 routes.</summary>
    public static readonly ResourceType ReferenceGrants = new(RouteParser.Group, "v1beta1", "referencegrants");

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

    public (ServicePort? Port, Problem? Problem) Backend(string kind, string ns, RouteSpec.Reference target)
    {
        if (!target.IsService)
            return (null, new("InvalidKind", $"{target.Field}: only Services are supported"));

        // Checked first, so that a route's status does not reveal which Services another namespace has.
        if (!IsGranted(kind, ns, "Service", target.Namespace, target.Name))
            return Invalid("RefNotPermitted", $"needs a ReferenceGrant for {kind}s in namespace {ns}");
        var service = cache.Services.Get(target.Namespace, target.Name);
        return service is null ? Invalid("BackendNotFound", "does not exist")
            : service.Spec.Type == "ExternalName" ? Invalid("InvalidKind", "is of type ExternalName")
            : service.GetLabel(Annotations.Gateway) is not null ? Invalid("InvalidKind", "belongs to a Gateway")
            : Ports(service, p => p.Port == target.Port) is not [var port, ..]
                ? Invalid("BackendNotFound", $"has no TCP port {target.Port}")
            : port.Protocol == "tcp" ? Invalid("UnsupportedProtocol", $"declares a protocol other than HTTP for port {target.Port}")
            : (port, null);

        (ServicePort?, Problem?) Invalid(string reason, string text) =>
            (null, new(reason, $"{target.Field}: Service {target.Namespace}/{target.Name} {text}"));
    }

    public bool IsGranted(string kind, string ns, string targetKind, string targetNamespace, string target) => targetNamespace == ns
        || _grants.InNamespace(targetNamespace).Any(grant => ReferenceGrant.Permits(grant.Spec, kind, ns, targetKind, target));

    /// <summary>Sets <see cref="ServicePort.Addresses"/>, which only a Service without a selector has.</summary>
    public ServicePort WithAddresses(ServicePort port, RouteSpec.Reference target)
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

    private static List<ServicePort> Ports(V1Service? service, Func<V1ServicePort, bool> selects) =>
    [
        .. (service?.CatalogPorts() ?? [])
            .Where(p => selects(p.Port) && !ServiceFacts.ReservedNames.Contains(p.Name))
            .Select(p => new ServicePort(p.Name, p.Port.Port, p.Port.MeshProtocol().ToString().ToLowerInvariant())),
    ];
}
