using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>A port of a Service.</summary>
/// <param name="Service">Its qualified name in the catalog.</param>
/// <param name="Port">The Service's port number.</param>
/// <param name="Protocol">The protocol that the Service declares, or auto.</param>
internal sealed record ServicePort(string Service, int Port, string Protocol);

/// <summary>Resolves a route's references to catalog services.</summary>
internal sealed class RouteResolver(ClusterCache cache)
{
    /// <summary>v1beta1 is served by every Gateway API release that has v1 routes.</summary>
    public static readonly ResourceType ReferenceGrants = new(RouteParser.Group, "v1beta1", "referencegrants");

    private readonly ResourceCache<CustomResource> _grants = cache.Watch(ReferenceGrants);

    /// <summary>The ports that the reference selects, except those declared as plain TCP.</summary>
    public (IReadOnlyList<ServicePort> Ports, Problem? Problem) Parent(string ns, RouteSpec.Parent parent)
    {
        var service = cache.Services.Get(ns, parent.Name);
        var ports = Ports(service, p => (parent.Port ?? p.Port) == p.Port && (parent.SectionName ?? p.Name) == p.Name);
        var problem = service is null ? "does not exist"
            : service.Spec.ClusterIP == "None" || service.Spec.Type == "ExternalName" ? "has no cluster IP"
            : ports.Count == 0 ? "has no matching TCP port"
            : ports.RemoveAll(p => p.Protocol == "tcp") > 0 && ports.Count == 0 ? "declares a protocol other than HTTP for this port"
            : null;
        return problem is null ? (ports, null) : ([], new("NoMatchingParent", $"{parent.Field}: Service {ns}/{parent.Name} {problem}"));
    }

    public (ServicePort? Port, Problem? Problem) Backend(string kind, string ns, RouteSpec.Reference target)
    {
        if (!target.IsService)
            return (null, new("InvalidKind", $"{target.Field}: only Services are supported"));

        // Checked first, so that a route's status does not reveal which Services another namespace has.
        if (target.Namespace != ns
            && !_grants.InNamespace(target.Namespace).Any(grant => ReferenceGrant.Permits(grant.Spec, kind, ns, target.Name)))
            return Invalid("RefNotPermitted", $"needs a ReferenceGrant for {kind}s in namespace {ns}");
        var service = cache.Services.Get(target.Namespace, target.Name);
        return service is null ? Invalid("BackendNotFound", "does not exist")
            : service.Spec.Type == "ExternalName" ? Invalid("InvalidKind", "is of type ExternalName")
            : Ports(service, p => p.Port == target.Port) is not [var port, ..]
                ? Invalid("BackendNotFound", $"has no TCP port {target.Port}")
            : port.Protocol == "tcp" ? Invalid("UnsupportedProtocol", $"declares a protocol other than HTTP for port {target.Port}")
            : (port, null);

        (ServicePort?, Problem?) Invalid(string reason, string text) =>
            (null, new(reason, $"{target.Field}: Service {target.Namespace}/{target.Name} {text}"));
    }

    private static List<ServicePort> Ports(V1Service? service, Func<V1ServicePort, bool> selects) =>
    [
        .. (service?.CatalogPorts() ?? [])
            .Where(p => selects(p.Port) && !ServiceFacts.ReservedNames.Contains(p.Name))
            .Select(p => new ServicePort(p.Name, p.Port.Port, p.Port.MeshProtocol().ToString().ToLowerInvariant())),
    ];
}
