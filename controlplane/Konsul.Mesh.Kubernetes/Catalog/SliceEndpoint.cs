using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>An endpoint of an EndpointSlice that refers to a pod in the slice's namespace.</summary>
internal sealed record SliceEndpoint(string Service, string Pod, string? PodUid, bool Ready, string? Zone)
{
    /// <summary>Terminating but still serving. kube-proxy uses such endpoints while the Service has no ready one.</summary>
    public bool IsDraining { get; private init; }

    public static bool IsReady(V1Endpoint endpoint) => endpoint.Conditions?.Ready != false;

    public static string ServiceOf(V1EndpointSlice slice) => slice.GetLabel("kubernetes.io/service-name") ?? "";

    public static IEnumerable<SliceEndpoint> Of(V1EndpointSlice? slice) => slice is not null
        ? from endpoint in slice.Endpoints ?? []
          where endpoint.TargetRef is { Kind: "Pod", Name: not null } pod
              && (pod.NamespaceProperty ?? slice.Namespace()) == slice.Namespace()
          select new SliceEndpoint(ServiceOf(slice), endpoint.TargetRef.Name, endpoint.TargetRef.Uid, IsReady(endpoint), endpoint.Zone)
          {
              IsDraining = endpoint.Conditions is { Terminating: true, Serving: not false },
          }
        : [];

    /// <summary>A StatefulSet reuses names, so a slice may still describe the pod's predecessor.</summary>
    public bool Is(V1Pod pod) => Pod == pod.Name() && (PodUid is null || PodUid == pod.Uid());
}
