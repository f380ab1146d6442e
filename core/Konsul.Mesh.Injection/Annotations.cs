namespace Konsul.Mesh.Injection;

/// <summary>The labels and annotations that control the mesh on Kubernetes objects.</summary>
public static class Annotations
{
    /// <summary>Label of a namespace, or label or annotation of a pod: "enabled" or "true", "disabled" or "false".</summary>
    public const string Inject = "konsul.io/inject";

    /// <summary>Alias of <see cref="Inject"/> on a pod.</summary>
    public const string InjectAgent = "konsul.io/inject-agent";

    /// <summary>On a Service or a pod: "true" injects the pods.</summary>
    public const string MeshEnabled = "konsul.io/mesh-enabled";

    /// <summary>Label and annotation that the injector sets to "injected".</summary>
    public const string Status = "konsul.io/status";

    /// <summary>The pod's identity within its namespace. The injector always sets it; on a ServiceAccount it renames the identity.</summary>
    public const string ServiceName = "konsul.io/service-name";

    /// <summary>The app's port, by number or name, for a pod that no Service of that name selects.</summary>
    public const string ServicePort = "konsul.io/service-port";

    /// <summary>Comma-separated catalog tags.</summary>
    public const string ServiceTags = "konsul.io/service-tags";

    /// <summary>Comma-separated [NAMESPACE/]SERVICE:LOCAL_PORT[:DATACENTER].</summary>
    public const string Upstreams = "konsul.io/upstreams";

    /// <summary>"true" or "false": whether traffic is captured. The injector always sets it.</summary>
    public const string TransparentProxy = "konsul.io/transparent-proxy";

    /// <summary>On a pod, a Service or a namespace: "strict" or "permissive".</summary>
    public const string MutualTlsMode = "konsul.io/mtls-mode";
}
