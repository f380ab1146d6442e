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

    /// <summary>"true" or "false": whether peers reach ports that no Service lists. Pods of old releases lack it.</summary>
    public const string UnlistedPorts = "konsul.io/unlisted-ports";

    /// <summary>The pod's identity within its namespace. The injector always sets it; on a ServiceAccount it renames it.</summary>
    public const string ServiceName = "konsul.io/service-name";

    /// <summary>The app's port, by number or name, for a pod that no Service of that name selects.</summary>
    public const string ServicePort = "konsul.io/service-port";

    /// <summary>Comma-separated catalog tags.</summary>
    public const string ServiceTags = "konsul.io/service-tags";

    /// <summary>Comma-separated [NAMESPACE/]SERVICE:LOCAL_PORT[:DATACENTER].</summary>
    public const string Upstreams = "konsul.io/upstreams";

    /// <summary>"true" or "false": whether traffic is captured. The injector sets it if the pod gets a sidecar.</summary>
    public const string TransparentProxy = "konsul.io/transparent-proxy";

    /// <summary>The injector sets it to the Pod Security level that alone kept it from capturing the pod's traffic.</summary>
    public const string CaptureForbiddenBy = "konsul.io/capture-forbidden-by";

    /// <summary>"true" or "false": whether the pod gets the xDS agent for gRPC instead of the sidecar.</summary>
    public const string Proxyless = "konsul.io/proxyless";

    /// <summary>"true" or "false": whether the app runs the mesh itself, with the .NET library, and the pod gets no sidecar.</summary>
    public const string Library = "konsul.io/library";

    /// <summary>The container that uses the library. A pod with several must name it; the injector sets it for the others.</summary>
    public const string LibraryContainer = "konsul.io/library-container";

    /// <summary>"true" or "false": whether the app containers get the SPIFFE Workload API.</summary>
    public const string SpiffeSocket = "konsul.io/spiffe-socket";

    /// <summary>On a pod, a Service or a namespace: "strict" or "permissive".</summary>
    public const string MutualTlsMode = "konsul.io/mtls-mode";

    /// <summary>Comma-separated ports, by number or name, that clients reach without the sidecar.</summary>
    public const string ExcludeInboundPorts = "konsul.io/exclude-inbound-ports";

    /// <summary>Comma-separated destination ports that the app reaches without the sidecar.</summary>
    public const string ExcludeOutboundPorts = "konsul.io/exclude-outbound-ports";

    /// <summary>Comma-separated addresses or CIDR blocks that the app reaches without the sidecar.</summary>
    public const string ExcludeOutboundCidrs = "konsul.io/exclude-outbound-cidrs";

    /// <summary>Comma-separated user IDs whose connections are not captured.</summary>
    public const string ExcludeUids = "konsul.io/exclude-uids";

    /// <summary>How long serving containers keep running after the pod is deleted; "0" adds no preStop hook.</summary>
    public const string PreStopSeconds = "konsul.io/pre-stop-seconds";

    /// <summary>The secret in the URLs of rewritten lifecycle hooks. The injector generates one if it is unset.</summary>
    public const string HookToken = "konsul.io/hook-token";

    /// <summary>"true" or "false": whether the sidecar delivers secrets to the app containers as files.</summary>
    public const string Secrets = "konsul.io/secrets";

    /// <summary>Where the app containers see the secrets.</summary>
    public const string SecretsDirectory = "konsul.io/secrets-dir";

    /// <summary>Comma-separated path prefixes that narrow the delivered secrets.</summary>
    public const string SecretsPrefixes = "konsul.io/secrets-prefixes";

    /// <summary>Comma-separated database roles whose credentials are delivered too.</summary>
    public const string SecretsDatabases = "konsul.io/secrets-databases";

    /// <summary>The label of a Gateway's pods and other objects: the name that they share.</summary>
    public const string Gateway = "konsul.io/gateway";

    public const string AppSourceAddress = "konsul.io/app-source-addr";
    public const string RequestIdleTimeout = "konsul.io/request-idle-timeout";
    public const string ProxyLogLevel = "konsul.io/proxy-log-level";
    public const string ProxyCpuRequest = "konsul.io/proxy-cpu-request";
    public const string ProxyCpuLimit = "konsul.io/proxy-cpu-limit";
    public const string ProxyMemoryRequest = "konsul.io/proxy-memory-request";
    public const string ProxyMemoryLimit = "konsul.io/proxy-memory-limit";
}
