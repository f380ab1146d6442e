using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Reads the proxy records of a pod: its sidecar's own, and one alias for each other Service port that selects the pod.</summary>
public static class PodRecords
{
    /// <summary>The node address of a pod that has no IP address yet.</summary>
    public const string NoAddress = "127.0.0.1";

    public static bool IsOnPod(CatalogView catalog, ServiceInstance instance) =>
        instance.Kind == ServiceKind.ConnectProxy && KubernetesCatalog.IsPod(catalog.Node(instance.Node));

    /// <summary>The options with the cluster of a pod's sidecar or an ingress gateway.</summary>
    public static DiscoveryOptions InClusterOf(this DiscoveryOptions options, CatalogView catalog, ServiceInstance proxy) =>
        ClusterNames.OfNode(proxy.Node) is { Length: > 0 } cluster && (proxy.Kind == ServiceKind.IngressGateway || IsOnPod(catalog, proxy))
            ? options with { Cluster = cluster }
            : options;

    /// <summary>The qualified name in the certificate of an instance that accepts mTLS for <paramref name="service"/>.</summary>
    /// <remarks>Anyone may set metadata on their own registration, so it counts only on pods, and only within the namespace.</remarks>
    public static string IdentityOf(CatalogView catalog, ServiceInstance instance, string service) =>
        instance.Meta.TryGetValue(KubernetesCatalog.IdentityKey, out var identity) && IsOnPod(catalog, instance)
        && QualifiedName.Check(identity) is null && QualifiedName.NamespaceOf(identity) == QualifiedName.NamespaceOf(service)
            ? QualifiedName.Resolve("", identity)
            : service;

    /// <summary>The app's port behind a proxy record; 0 if there is none.</summary>
    public static int LocalPort(CatalogView catalog, ServiceInstance sidecar) => sidecar.Proxy switch
    {
        null => 0,
        { LocalServicePort: > 0 and var port } => port,
        var proxy => catalog.Instance(sidecar.Node, proxy.DestinationServiceId)?.Port ?? 0,
    };

    /// <summary>False for an xDS agent, and a workload that only calls others. A port that is the sidecar's own would loop.</summary>
    public static bool Serves(CatalogView catalog, ServiceInstance instance)
    {
        if (instance.IsProxyless())
            return !instance.IsXdsAgent();
        if (!IsOnPod(catalog, instance))
            return !instance.IsCallerOnly();

        // The instance's port may be another container's, which the library cannot serve.
        var port = instance.IsInProcess() ? instance.Proxy?.LocalServicePort ?? 0 : LocalPort(catalog, instance);
        return port > 0 && port != instance.Port;
    }

    /// <summary>Without capture the sidecar forwards to loopback, where only the listed ports may be reached.</summary>
    public static bool AcceptsAnyPort(Node node, ServiceInstance sidecar) =>
        node.Meta.ContainsKey(KubernetesCatalog.AnyPortKey) && node.Address != NoAddress
        && sidecar.Proxy?.LocalServiceAddress == node.Address;

    /// <summary>A dual-stack pod's address in the other family; empty if there is none.</summary>
    public static string SecondaryAddress(Node node, string address) =>
        node.TaggedAddresses.GetValueOrDefault(address.Contains(':') ? "lan_ipv4" : "lan_ipv6", "");

    public static PodEndpoint EndpointOf(Node node, ServiceInstance sidecar) => new()
    {
        AcceptsAnyPort = AcceptsAnyPort(node, sidecar),
        ExcludedPorts = node.Meta.GetValueOrDefault(KubernetesCatalog.ExcludedPortsKey, ""),
        OnlyForNode = sidecar.Meta.GetValueOrDefault(KubernetesCatalog.OnlyForNodeKey, ""),
        ForNodes = sidecar.Meta.GetValueOrDefault(KubernetesCatalog.ForNodesKey, ""),
        ForZones = sidecar.Meta.GetValueOrDefault(KubernetesCatalog.ForZonesKey, ""),
        ExternalAddresses = sidecar.Meta.GetValueOrDefault(KubernetesCatalog.ExternalAddressesKey, ""),
        AffinitySeconds = uint.TryParse(sidecar.Meta.GetValueOrDefault(KubernetesCatalog.AffinityKey), out var seconds) ? seconds : 0,
    };

    /// <summary>The ports that the sidecar with <paramref name="identity"/> serves on its pod.</summary>
    public static IEnumerable<InboundPort> Ports(
        CatalogView catalog, IConfigEntrySet entries, string node, string identity, string datacenter, TrustDomain domain) =>
        from record in ServedBy(catalog, node, identity)
        let service = record.Proxy!.DestinationServiceName
        select new InboundPort(
            ServiceSni.ForService(service, datacenter, domain), LocalPort(catalog, record),
            InboundSettings.ProtocolOf(entries, record.Proxy!));

    /// <summary>The records of those ports.</summary>
    public static IEnumerable<ServiceInstance> ServedBy(CatalogView catalog, string node, string identity) =>
        catalog.InstancesOn(node).Where(record => record is { Kind: ServiceKind.ConnectProxy, Proxy: { } proxy } && Serves(catalog, record)
            && IdentityOf(catalog, record, proxy.DestinationServiceName) == identity);

    /// <summary>Whether a plain instance is a pod without a sidecar, or a plaintext port of a proxyless or library pod.</summary>
    public static bool IsUnmeshed(CatalogView catalog, ServiceInstance instance) =>
        KubernetesCatalog.IsPod(catalog.Node(instance.Node))
        && !catalog.InstancesOn(instance.Node).Any(record => record.Kind == ServiceKind.ConnectProxy && Covers(catalog, record, instance));

    /// <summary>A sidecar stands in front of its whole pod. An app that speaks mTLS itself does so on the ports of its records.</summary>
    private static bool Covers(CatalogView catalog, ServiceInstance proxy, ServiceInstance instance)
    {
        if (!proxy.IsProxyless() && !proxy.IsInProcess())
            return true;
        var onlyCalls = proxy.IsInProcess() && instance.Port == 0;
        return proxy.Proxy!.DestinationServiceId == instance.Id && (onlyCalls || Serves(catalog, proxy));
    }
}
