using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>A Gateway of this controller, and what one pass has found out about it. It does not change after that pass.</summary>
internal sealed class GatewayState(CustomResource resource)
{
    public CustomResource Resource => resource;

    public string Namespace => resource.Namespace();

    /// <inheritdoc cref="GatewayCache.WorkloadOf"/>
    public string Workload { get; } = GatewayCache.WorkloadOf(resource.Name());

    /// <summary>Its qualified name in the mesh.</summary>
    public string Service => QualifiedName.Of(Namespace, Workload);

    /// <summary>Its own, and then those of its ListenerSets.</summary>
    public List<ListenerState> Listeners { get; } = [];

    /// <summary>Oldest first.</summary>
    public List<ListenerSetState> Sets { get; } = [];

    public GatewayFiles Files { get; } = new();

    /// <summary>The file with the certificate that it presents to backends; null for none.</summary>
    public string? BackendCertificate { get; set; }

    /// <summary>Why that certificate is invalid.</summary>
    public Problem? Unresolved { get; set; }

    /// <summary>While this is set, its Deployment and Service stay as they are.</summary>
    public Problem? Rejected { get; set; }

    /// <summary>An object that it refers to has not been read yet, so nothing but its routes may change.</summary>
    public bool IsPending { get; set; }

    /// <summary>Why the servers do not have its listeners.</summary>
    public Problem? NotStored { get; set; }

    public GatewayParameters Parameters { get; set; } = new();

    public Dictionary<string, string> Labels { get; set; } = [];

    public Dictionary<string, string> Annotations { get; set; } = [];

    /// <summary>The IP addresses in its spec. A Service can ask its load balancer for only one, and asks for the last.</summary>
    public List<string> Addresses { get; set; } = [];

    public V1Deployment? Deployment { get; set; }

    /// <summary>The Secret that its pods mount.</summary>
    public V1Secret? Certificates { get; set; }

    /// <summary>The entry has only the paths of the certificates, so their keys stay out of the replicated log.</summary>
    public AttachedListeners ToEntry(string datacenter, string cluster) => new()
    {
        Name = $"{Service}.{GatewayCache.Digest(ClusterNames.Qualify(datacenter, cluster))}",
        Parent = new() { Service = Service, Datacenter = datacenter, Cluster = cluster },
        Listeners = [.. Listeners.Where(listener => listener.IsServed).Select(listener => listener.ToEntry())],
        BackendCertFile = BackendCertificate is null ? "" : GatewayPod.PathOf(BackendCertificate),
    };
}
