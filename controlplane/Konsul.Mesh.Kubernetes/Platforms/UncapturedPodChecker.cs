using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>Finds pods that Pod Security left uncaptured, and that would be captured if they were created now.</summary>
internal sealed class UncapturedPodChecker(ClusterCache cache, Func<InjectorConfig> config)
{
    private const int MaxNames = 5;

    private const string Message = "Pods that were created while Pod Security forbade capture still run, and their ports take plaintext.";

    private const string Fix = $"Recreate them, or accept this by labeling the namespace `{Annotations.TransparentProxy}=false`.";

    public IEnumerable<PlatformFinding> Run() =>
        from ns in cache.Namespaces.All
        where CapturesNewPods(ns)
        let names = cache.Pods.InNamespace(ns.Name()).Where(WasLeftUncaptured).Select(pod => pod.Name()).Order().ToList()
        where names.Count > 0
        orderby ns.Name()
        select new PlatformFinding(
            PlatformCheck.Network, PlatformSeverity.Warning, $"Namespace {ns.Name()}", Message, Fix, Listed(names), ns.Name());

    private static bool WasLeftUncaptured(V1Pod pod) =>
        pod.GetAnnotation(Annotations.CaptureForbiddenBy) is not null && pod.IsInjected() && !pod.IsCaptured() && !pod.IsFinished();

    private static string Listed(List<string> names) =>
        string.Join(", ", names.Take(MaxNames)) + (names.Count > MaxNames ? $" and {names.Count - MaxNames} more" : "");

    private bool CapturesNewPods(V1Namespace ns)
    {
        var setting = ns.GetAnnotation(Annotations.TransparentProxy) ?? ns.GetLabel(Annotations.TransparentProxy);
        return CapturePolicy.Of(setting, ns.GetLabel(CapturePolicy.PodSecurityLabel), config()) is { IsOn: true };
    }
}
