using System.Globalization;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>The names are stored in the pods' conditions and read back.</summary>
internal enum GateReason
{
    Waiting,
    Trial,
    Rejected,
    ServersUnavailable,
    Released,
    NotJudged,

    /// <summary>The gate is open, but the version is not released. See <see cref="GuardFacts.LastResortReason"/>.</summary>
    LastResort,
}

/// <summary>The condition that opens a pod's readiness gate, or says why it stays closed.</summary>
/// <param name="Summary">The start of the message. The condition is written again only when this changes.</param>
/// <param name="Details">The rest, whose figures may change with every call.</param>
internal sealed record GateCondition(GateReason Reason, string Summary, string Details = "")
{
    public bool IsRelease => Reason is GateReason.Released or GateReason.NotJudged;

    public bool IsOpen => IsRelease || Reason == GateReason.LastResort;

    public string Message => $"{Summary} {Details}".TrimEnd();

    /// <summary>Null unless the controller has written the pod's condition.</summary>
    public static GateCondition? Read(V1Pod pod) =>
        pod.Condition(GuardAnnotation.Key) is { } found && Enum.TryParse<GateReason>(found.Reason, out var reason)
            ? new(reason, found.Message ?? "")
            : null;

    public static GateCondition NotJudged(string version, string cause) =>
        new(GateReason.NotJudged, $"Version {version} was released without being judged: {cause}.");

    /// <summary>The condition that opens the gate in place of this closed one, while no other pod is left.</summary>
    public GateCondition AsLastResort(string version)
    {
        var isRejected = Reason == GateReason.Rejected;
        var summary = $"Version {version} {(isRejected ? "was rejected" : "has not been released")}, but serves as the last resort "
            + "because its Deployment has no other pods.";
        return new(GateReason.LastResort, summary, isRejected ? Details : "");
    }

    /// <summary>Whether a pod that awaits its release needs it. An outage of the servers leaves the evidence of a rejection.</summary>
    public bool IsNewsFor(V1Pod pod)
    {
        if (IsRelease || Read(pod) is not { } written)
            return true;
        if (Reason == GateReason.ServersUnavailable && written.Reason == GateReason.Rejected)
            return false;
        return written.Reason != Reason || !written.Message.StartsWith(Summary, StringComparison.Ordinal);
    }

    /// <summary>A strategic merge patch of the pod's status. Conditions merge by their type, so it leaves the others alone.</summary>
    public JsonObject ToPatch(V1Pod pod, DateTimeOffset now)
    {
        var status = IsOpen ? "True" : "False";
        var condition = new JsonObject { ["type"] = GuardAnnotation.Key, ["status"] = status, ["reason"] = $"{Reason}" };
        condition["message"] = Message;
        if (pod.Condition(GuardAnnotation.Key)?.Status != status)
            condition["lastTransitionTime"] = now.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

        // The cache may lag behind a release, which must never be undone.
        var preconditions = new JsonObject { ["uid"] = pod.Uid() };
        if (!IsRelease)
            preconditions["resourceVersion"] = pod.ResourceVersion();
        return new JsonObject { ["metadata"] = preconditions, ["status"] = new JsonObject { ["conditions"] = new JsonArray(condition) } };
    }
}
