using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Rollouts;

/// <summary>The names are stored in statuses and read back.</summary>
internal enum GuardReason
{
    Pending,
    NotApplied,
    InvalidAnnotation,

    /// <summary>Only in statuses that an earlier release wrote.</summary>
    Unsupported,
    Refused,
    Progressing,
    Passed,
    Promoted,
    Unchanged,
    Inconclusive,
    Reverted,
    Aborted,
    RevertFailed,
    Superseded,
    Expired,
}

/// <summary>
/// A generation's Guarded condition, which is also the lasting record of its rollout. Unlike a status field of its own, a condition fits
/// the Gateway API's CRDs and those of every release.
/// </summary>
internal sealed partial record GuardCondition(GuardReason Reason, string Message)
{
    private const string Type = "Guarded";

    /// <summary>The generation stays in force, and is maintained like an unguarded one.</summary>
    public bool IsKept => IsTrue || Reason == GuardReason.Inconclusive;

    /// <summary>The generation must never be written again.</summary>
    public bool IsRejected =>
        Reason is GuardReason.Reverted or GuardReason.Aborted or GuardReason.RevertFailed or GuardReason.Superseded or GuardReason.Expired;

    public bool IsTrue => Reason is GuardReason.Passed or GuardReason.Promoted or GuardReason.Unchanged;

    public bool IsUnknown => Reason is GuardReason.Pending or GuardReason.NotApplied or GuardReason.Progressing;

    /// <summary>The rollout that the message begins with; null if it names none.</summary>
    public string? RolloutId => LeadingId().Match(Message) is { Success: true } match ? match.Groups[1].Value : null;

    /// <summary>Null unless the status has the condition for the current generation.</summary>
    public static GuardCondition? Read(CustomResource resource) => Read(resource, generation => generation == resource.Generation());

    /// <summary>Null unless the status still has the condition of an earlier generation.</summary>
    public static GuardCondition? ReadEarlier(CustomResource resource) => Read(resource, generation => generation < resource.Generation());

    /// <summary>The same condition with a message that begins with the rollout's ID.</summary>
    public GuardCondition Naming(string rolloutId) =>
        RolloutId == rolloutId ? this : this with { Message = $"Rollout {rolloutId}: {Message}" };

    public Problem ToProblem() => new($"{Reason}", Message);

    public JsonObject ToJson(Conditions conditions) => conditions.Of(Type, IsUnknown ? null : IsTrue, ToProblem());

    private static GuardCondition? Read(CustomResource resource, Func<long?, bool> isWanted)
    {
        var holders = (resource.Status?["parents"] as JsonArray)?.Where(p => $"{p?["controllerName"]}" == Conditions.ControllerName);
        var found = (holders ?? [resource.Status]).SelectMany(holder => holder?["conditions"] as JsonArray ?? [])
            .FirstOrDefault(c => (string?)c?["type"] == Type && isWanted((long?)c["observedGeneration"]));
        return Enum.TryParse<GuardReason>((string?)found?["reason"], out var reason) ? new(reason, $"{found!["message"]}") : null;
    }

    [GeneratedRegex(@"\ARollout ([0-9a-f-]{36})\b")]
    private static partial Regex LeadingId();
}
