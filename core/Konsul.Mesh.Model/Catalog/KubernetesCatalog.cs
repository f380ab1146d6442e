using System.Security.Cryptography;
using System.Text;

namespace Konsul.Mesh.Model.Catalog;

/// <summary>How pods appear in the catalog (docs/internals/kubernetes.md). konsul-controller writes these records.</summary>
public static class KubernetesCatalog
{
    /// <summary>Node metadata: the pod's namespace. Marks the node as owned by the controller.</summary>
    public const string NamespaceKey = "konsul-pod-namespace";

    /// <summary>Node metadata: the pod's UID.</summary>
    public const string PodUidKey = "konsul-pod-uid";

    /// <summary>Node metadata: the Kubernetes node that runs the pod.</summary>
    public const string HostKey = "konsul-pod-host";

    /// <summary>Node metadata for filters: the name of the pod's cluster, if it has one.</summary>
    public const string ClusterKey = "konsul-pod-cluster";

    /// <summary>Node metadata for <see cref="Snapshots.PodEndpoint.AcceptsAnyPort"/>.</summary>
    public const string AnyPortKey = "konsul-any-port";

    /// <summary>Node metadata for <see cref="Snapshots.PodEndpoint.ExcludedPorts"/>.</summary>
    public const string ExcludedPortsKey = "konsul-excluded-ports";

    /// <summary>Proxy metadata for <see cref="Snapshots.PodEndpoint.OnlyForNode"/>.</summary>
    public const string OnlyForNodeKey = "konsul-only-for-node";

    /// <summary>Proxy metadata for <see cref="Snapshots.PodEndpoint.ForNodes"/>.</summary>
    public const string ForNodesKey = "konsul-for-nodes";

    /// <summary>Proxy metadata for <see cref="Snapshots.PodEndpoint.ForZones"/>.</summary>
    public const string ForZonesKey = "konsul-for-zones";

    /// <summary>Proxy metadata for <see cref="Snapshots.PodEndpoint.AffinitySeconds"/>.</summary>
    public const string AffinityKey = "konsul-affinity-seconds";

    /// <summary>Proxy metadata for <see cref="Snapshots.PodEndpoint.ExternalAddresses"/>.</summary>
    public const string ExternalAddressesKey = "konsul-external-addresses";

    /// <summary>Proxy metadata: the qualified name in the sidecar's certificate, if it is not the record's destination service.</summary>
    public const string IdentityKey = "konsul-identity";

    /// <summary>Proxy metadata: "strict" or "permissive". Overrides config entries.</summary>
    public const string MutualTlsModeKey = "konsul-mtls-mode";

    /// <summary>Config entry metadata: KIND NAMESPACE/NAME of the resource, or of the oldest route, that it was made from.</summary>
    public const string ResourceKey = "konsul.io/resource";

    /// <summary>The Meta key by which a controller claims a config entry.</summary>
    public const string EntryOwnerKey = "konsul.io/datacenter";

    /// <summary>Followed by a name, the output of a check that is critical only to keep a Service's calls away from the pod.</summary>
    public const string NotAnEndpoint = "The pod is not an endpoint of Service ";

    /// <summary>The output of a pod's check once the pod is being deleted.</summary>
    public const string Terminating = "The pod is terminating";

    /// <summary>Follows the name of a Gateway in that of its service.</summary>
    public const string GatewaySuffix = "-konsul";

    /// <summary>The manual virtual IPs with a port that one service may have. A node port needs one for each node address.</summary>
    public const int MaxAddresses = 256;

    public static bool IsPod(Node? node) => node is not null && node.Meta.ContainsKey(NamespaceKey);

    /// <summary>POD.NAMESPACE[__CLUSTER], with the pod's name shortened by a digest if the whole would be too long.</summary>
    public static string NodeName(string ns, string pod, string cluster = "")
    {
        ns = ClusterNames.Qualify(ns, cluster);
        var limit = Names.MaxNameLength - ns.Length - 1;
        return pod.Length <= limit
            ? $"{pod}.{ns}"
            : $"{pod[..(limit - 17)]}-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(pod)), 0, 8)}.{ns}";
    }

    /// <summary>The catalog service for a port of a Kubernetes Service: its own name for the default port, else NAME_PORTNAME.</summary>
    public static string ServiceName(string ns, string service, bool isDefaultPort, string? portName) =>
        QualifiedName.Of(ns, isDefaultPort ? service : $"{service}_{portName}");
}
