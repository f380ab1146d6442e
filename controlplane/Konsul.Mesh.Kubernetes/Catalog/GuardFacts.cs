using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>A pod's part in a guarded deployment: its version, and the readiness gate that holds it.</summary>
internal static class GuardFacts
{
    /// <summary>The reason of a gate that is open only because nothing else serves.</summary>
    public const string LastResortReason = "LastResort";

    private const string HashLabel = "pod-template-hash";

    /// <summary>Null if the pod asks for no guard.</summary>
    public static GuardAnnotation? Guard(this V1Pod pod) => GuardAnnotation.Parse(pod.GetAnnotation(GuardAnnotation.Key));

    public static V1OwnerReference? Owner(this V1Pod pod) => pod.OwnerReferences()?.FirstOrDefault(owner => owner.Controller == true);

    /// <summary>The name of its ReplicaSet; null unless a Deployment made that.</summary>
    public static string? Version(this V1Pod pod) =>
        pod.Owner() is { Kind: "ReplicaSet", Name: var name } && pod.GetLabel(HashLabel) is { Length: > 0 } hash
        && name.EndsWith($"-{hash}", StringComparison.Ordinal)
            ? name
            : null;

    /// <summary>Null if it belongs to none.</summary>
    public static string? DeploymentName(this V1Pod pod) => pod.Version()?[..^(pod.GetLabel(HashLabel).Length + 1)];

    public static bool HasGate(this V1Pod pod) => pod.Spec.ReadinessGates?.Any(gate => gate.ConditionType == GuardAnnotation.Key) == true;

    /// <summary>Whether its gate is closed, or open only as a last resort. Either way the pod is held in the catalog.</summary>
    public static bool AwaitsRelease(this V1Pod pod) => pod.HasGate() && (!pod.Meets(GuardAnnotation.Key) || pod.IsLastResort());

    public static bool IsLastResort(this V1Pod pod) => pod.Condition(GuardAnnotation.Key) is { Status: "True", Reason: LastResortReason };

    public static V1PodCondition? Condition(this V1Pod pod, string type) => pod.Status?.Conditions?.FirstOrDefault(c => c.Type == type);

    /// <summary>Whether only readiness gates can keep the pod from being ready.</summary>
    public static bool HasReadyContainers(this V1Pod pod) => pod.Meets("ContainersReady") && pod.DeletionTimestamp() is null;

    /// <summary>Whether its last gate has opened, and the kubelet has yet to notice.</summary>
    public static bool AwaitsKubelet(this V1Pod pod) =>
        pod.HasGate() && pod.HasReadyContainers() && pod.Condition("Ready")?.Reason == "ReadinessGatesNotReady"
        && pod.Spec.ReadinessGates.All(gate => pod.Meets(gate.ConditionType));

    /// <summary>The instance metadata by which the pod asks the servers for a guard. Empty if it cannot have one.</summary>
    public static IEnumerable<(string Key, string Value)> GuardMeta(this V1Pod pod)
    {
        if (pod.Guard() is not { Error: null } guard || pod.Version() is not { } version || !pod.IsInjected())
            yield break;

        yield return (GuardedVersions.VersionKey, version);
        yield return (GuardedVersions.GuardKey, guard.Duration ?? $"{guard.Length.TotalSeconds}s");
        if (pod.GetAnnotation(GuardAnnotation.UnjudgedKey) == GuardedVersions.HoldUnjudged)
            yield return (GuardedVersions.UnjudgedKey, GuardedVersions.HoldUnjudged);
        if (pod.AwaitsRelease() && pod.Status?.ContainerStatuses?.Sum(container => container.RestartCount) is > 0 and var restarts)
            yield return (GuardedVersions.RestartsKey, $"{restarts}");
    }

    /// <summary>Kubernetes marks the ready pods of a lost node, but leaves no mark on one that a gate kept from being ready.</summary>
    public static bool IsLost(this V1Node? node) => node?.Status?.Conditions?.Any(c => c is { Type: "Ready", Status: "Unknown" }) == true;

    private static bool Meets(this V1Pod pod, string condition) => pod.Condition(condition)?.Status == "True";
}
