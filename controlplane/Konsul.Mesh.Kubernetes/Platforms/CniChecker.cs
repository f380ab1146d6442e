using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Cni;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>Finds nodes whose pods rely on the CNI plugin, but that have no ready daemon.</summary>
internal sealed class CniChecker(ResourceCache<V1Pod> pods, Func<InjectorConfig> config)
{
    private const string DaemonName = "konsul-cni";

    private const string Fix = $"See why with `kubectl describe pods -A -l app.kubernetes.io/name={DaemonName}`. "
        + "If the node has no such pod, set `cni.enabled=true` and let `cni.nodeSelector` and `cni.tolerations` cover it. "
        + "If you turned the plugin off, recreate the node's meshed pods.";

    private static readonly PlatformFinding NoDaemon = new(
        PlatformCheck.Network, PlatformSeverity.Warning, $"DaemonSet {DaemonName}",
        "The CNI plugin is on, but no node has a ready daemon, so new meshed pods may not start.", Fix);

    public IEnumerable<PlatformFinding> Run()
    {
        var served = pods.All.Where(IsReadyDaemon).Select(pod => pod.Spec.NodeName).ToHashSet();
        var ofNodes =
            from pod in pods.All
            where pod.CaptureRequest() is not null && !pod.IsFinished() && pod.Spec.NodeName is { } node && !served.Contains(node)
            group pod by pod.Spec.NodeName into node
            orderby node.Key
            select Finding(node.Key, isHoldingPods: !node.All(HasStartedSidecar));
        var isNeededSoon = config() is { Enabled: true, Cni: true } && served.Count == 0;
        return isNeededSoon ? ofNodes.DefaultIfEmpty(NoDaemon) : ofNodes;
    }

    /// <summary>Any tenant can set the label, so it counts only on the host network.</summary>
    private static bool IsReadyDaemon(V1Pod pod) =>
        pod.GetLabel("app.kubernetes.io/name") == DaemonName && pod.Spec.HostNetwork == true && pod.IsReady();

    /// <summary>The sidecar is the first init container.</summary>
    private static bool HasStartedSidecar(V1Pod pod) => pod.Status?.InitContainerStatuses is [{ Started: true }, ..];

    private static PlatformFinding Finding(string node, bool isHoldingPods)
    {
        var effect = isHoldingPods
            ? "so meshed pods wait there for their traffic to be captured"
            : "so its meshed pods may not start again after a reboot";
        var severity = isHoldingPods ? PlatformSeverity.Error : PlatformSeverity.Warning;
        return new PlatformFinding(PlatformCheck.Network, severity, $"Node {node}", $"It has no ready {DaemonName} pod, {effect}.", Fix);
    }
}
