namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>A process of a pod, as the node sees it.</summary>
/// <param name="StartTime">In clock ticks since the node booted.</param>
internal sealed record PodProcess(string PodUid, int Id, long StartTime);
