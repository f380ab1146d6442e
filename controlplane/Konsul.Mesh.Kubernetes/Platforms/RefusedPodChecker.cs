using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>
/// Finds workloads whose pods are refused because of the mesh. It reads their events: a dry run of its own would need the right to create
/// pods, and would be judged by the controller's privileges instead of the workload's.
/// </summary>
/// <param name="releaseNamespace">The namespace of the release.</param>
/// <param name="isMeshed">Whether a namespace takes part in the mesh.</param>
internal sealed class RefusedPodChecker(ResourceCache<V1Pod> pods, string releaseNamespace, Func<string, bool> isMeshed)
{
    private const string WithoutCapture =
        $"label the namespace `{Annotations.TransparentProxy}=false` and declare upstreams in `{Annotations.Upstreams}`.";

    /// <summary>Kubernetes retries a refused pod at least every 1000 s, so the workload of an older event has stopped trying.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(20);

    public static ResourceType Events { get; } = new("", "v1", "events") { FieldSelector = "reason=FailedCreate" };

    public IEnumerable<PlatformFinding> Run(IEnumerable<Corev1Event> events, DateTimeOffset now) =>
        from refusal in events
        let time = refusal.Series?.LastObservedTime ?? refusal.LastTimestamp ?? refusal.EventTime
        where time >= (now - MaxAge).UtcDateTime
        from cause in Causes(refusal)
        where !HasPodSince(refusal, time!.Value)
        orderby time descending
        select new PlatformFinding(
            PlatformCheck.Admission,
            PlatformSeverity.Warning,
            DisplayText.Of($"{refusal.InvolvedObject.Kind} {refusal.Namespace()}/{refusal.InvolvedObject.Name}", most: 340),
            cause.Message,
            cause.Fix,
            refusal.Message,
            refusal.Namespace() == releaseNamespace ? "" : refusal.Namespace());

    /// <summary>A corrected Deployment creates its pods through a new ReplicaSet, whose name differs only in the final hash.</summary>
    private static (string? Kind, string? Name) WorkloadOf(string? kind, string? name) =>
        kind == "ReplicaSet" && name?.LastIndexOf('-') is > 0 and var hash ? (kind, name[..hash]) : (kind, name);

    private IEnumerable<(string Message, string Fix)> Causes(Corev1Event refusal)
    {
        var ns = refusal.Namespace();
        var isOfRelease = ns == releaseNamespace && refusal.InvolvedObject.Name?.StartsWith("konsul-", StringComparison.Ordinal) == true;
        var isByOpenShift = Says("security context constraint");

        // OpenShift names a container only by its position.
        var concernsInit = Says(SidecarDefaults.InitContainerName) || (isByOpenShift && Says("initContainers[0]") && isMeshed(ns));
        if (concernsInit && Says("NET_ADMIN"))
        {
            var allow = Says("Autopilot") ? "Run `gcloud container clusters update CLUSTER --workload-policies=allow-net-admin`"
                : isByOpenShift ? "Let the pods' service account use a security context constraint that allows root and NET_ADMIN"
                : "Install the CNI plugin with `cni.enabled=true`, exempt the namespace from the policy";
            yield return ("Its pods are refused, because konsul-init needs NET_ADMIN to capture traffic.", $"{allow}, or {WithoutCapture}");
        }

        if (isByOpenShift && Says($"runAsUser: Invalid value: {SidecarDefaults.UserId}:"))
        {
            yield return (
                $"Its pods are refused, because the sidecar's user {SidecarDefaults.UserId} is outside the namespace's range.",
                "Run `konsulctl inject FILE` again with the Namespace in that file, or leave injection to the webhook.");
        }

        if (isOfRelease && isByOpenShift && Says("must be in the ranges") && !Says("runAsUser: Invalid value: 0:"))
            yield return ("Its pods are refused, because their user is outside the namespace's range.", UserIdChecker.Fix);

        if (isOfRelease && Says("hostNetwork"))
        {
            yield return (
                "Its pods are refused, because they use the host network.",
                "Allow them the host network, or do without `controller.hostNetwork` and the node agents.");
        }

        bool Says(string text) => refusal.Message?.Contains(text, StringComparison.Ordinal) == true;
    }

    private bool HasPodSince(Corev1Event refusal, DateTime time)
    {
        var workload = WorkloadOf(refusal.InvolvedObject.Kind, refusal.InvolvedObject.Name);
        return pods.InNamespace(refusal.Namespace())
            .Where(pod => pod.CreationTimestamp() >= time)
            .SelectMany(pod => pod.OwnerReferences() ?? [])
            .Any(owner => WorkloadOf(owner.Kind, owner.Name) == workload);
    }
}
