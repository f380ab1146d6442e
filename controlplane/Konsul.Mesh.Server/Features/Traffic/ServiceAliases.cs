using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Relates the Kubernetes Service that a caller names to the identities under which its pods report. Not thread-safe.</summary>
internal sealed class ServiceAliases(StateView view)
{
    private readonly Dictionary<string, IReadOnlyList<string>> _identities = [];

    /// <summary>Whether a proxy record is a further name of a pod's sidecar, and not a process of its own.</summary>
    public static bool IsAliasRecord(CatalogView catalog, ServiceInstance instance) =>
        instance is { Kind: ServiceKind.ConnectProxy, Proxy: { } proxy }
        && instance.Meta.TryGetValue(KubernetesCatalog.IdentityKey, out var identity)
        && KubernetesCatalog.IsPod(catalog.Node(instance.Node)) && QualifiedName.Resolve("", identity) != proxy.DestinationServiceName;

    /// <summary>Never empty: outside Kubernetes, a service is its own identity.</summary>
    public IReadOnlyList<string> IdentitiesOf(string service) =>
        _identities.TryGetValue(service, out var known) ? known : _identities[service] = SidecarPolicy.Identities(view, service);

    /// <summary>The services, the identities of their pods, and every other Service that selects a pod with one of those.</summary>
    public HashSet<string> AllNamesOf(IEnumerable<string> services)
    {
        var identities = services.SelectMany(service => IdentitiesOf(service).Prepend(service)).ToHashSet();
        var aliases = identities.SelectMany(AliasRecordsOf).Select(record => record.Proxy!.DestinationServiceName);
        return [.. identities, .. aliases];
    }

    /// <summary>The further names of the sidecars with an identity. Each is on a pod that also has its sidecar's own record.</summary>
    public IEnumerable<ServiceInstance> AliasRecordsOf(string identity) =>
        from own in view.Catalog.ConnectInstances(identity).DistinctBy(instance => instance.Node)
        where PodRecords.IsOnPod(view.Catalog, own)
        from record in view.Catalog.InstancesOn(own.Node)
        where IsAliasRecord(view.Catalog, record)
        where PodRecords.IdentityOf(view.Catalog, record, record.Proxy!.DestinationServiceName) == identity
        select record;

    /// <summary>Whether all of a service's pods have other identities.</summary>
    public bool IsAlias(string service) => !IdentitiesOf(service).Contains(service);

    /// <summary>The identities behind an alias, sorted. Empty for other services, and unless the token may read all the names.</summary>
    public List<string> Behind(string service, AclFilter sees) =>
        IsAlias(service) && IdentitiesOf(service).Append(service).All(sees.Service)
            ? [.. IdentitiesOf(service).Order(StringComparer.Ordinal)]
            : [];

    /// <summary>The one identity that a request means by a name. Several are a 400.</summary>
    public string Resolve(string service, AclFilter sees) => Behind(service, sees) switch
    {
        [] => service,
        [var identity] => identity,
        var all => throw ApiException.BadRequest(
            $"The pods of Service \"{service}\" have several identities; name one of them: {string.Join(", ", all)}"),
    };
}
