using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>
/// How far a generation of a resource has come, as the conditions Ready, Reconciling and Stalled. Helm and Flux judge by these alone
/// (sigs.k8s.io/cli-utils/pkg/kstatus): they wait while a resource is reconciling, and fail once it has stalled.
/// </summary>
internal sealed class Progress
{
    /// <summary>A refusal ends by itself if it is for lack of a resource that is applied a little later.</summary>
    public static readonly TimeSpan RefusalGrace = TimeSpan.FromSeconds(30);

    private const string Reconciling = "Reconciling";
    private const string Stalled = "Stalled";

    private readonly Stage _stage;
    private readonly Problem? _cause;

    private Progress(Stage stage, Problem? cause) => (_stage, _cause) = (stage, cause);

    private enum Stage
    {
        Done,
        Waiting,
        Refused,
        Failed,
    }

    public static Progress Done(Problem? remark = null) => new(Stage.Done, remark);

    /// <summary>Never stalls, so the pipeline's own timeout applies.</summary>
    public static Progress Waiting(Problem cause) => new(Stage.Waiting, cause);

    /// <summary>Stalls after <see cref="RefusalGrace"/>.</summary>
    public static Progress Refused(Problem cause) => new(Stage.Refused, cause);

    public static Progress Failed(Problem cause) => new(Stage.Failed, cause);

    /// <summary>By the reason for which a resource is not accepted or not synced; null if it is both.</summary>
    public static Progress Of(Problem? problem) => problem?.Reason switch
    {
        null => Done(),
        "Invalid" or "NotPermitted" => Failed(problem),
        "Conflict" or "Refused" or "Unsupported" => Refused(problem),
        _ => Waiting(problem),
    };

    /// <summary>The message of the condition Stalled; null unless the resource's current generation has it.</summary>
    public static string? CauseOfStall(CustomResource resource) => (resource.Status?["conditions"] as JsonArray)
        ?.Where(condition => $"{condition?["type"]}" == Stalled && $"{condition?["status"]}" == "True")
        .Where(condition => $"{condition?["observedGeneration"]}" == $"{resource.Metadata.Generation}")
        .Select(condition => $"{condition?["message"]}")
        .FirstOrDefault();

    /// <summary>When a refusal that the status already shows will stall the resource; otherwise null.</summary>
    public DateTimeOffset? StallsAt(Conditions conditions) =>
        _stage == Stage.Refused && Find(conditions, Reconciling)?["lastTransitionTime"] is { } since
            ? DateTimeOffset.Parse($"{since}", CultureInfo.InvariantCulture) + RefusalGrace
            : null;

    public JsonObject[] ToJson(Conditions conditions)
    {
        var ready = conditions.Of("Ready", _stage == Stage.Done, _cause);
        if (_stage == Stage.Done)
            return [ready];

        var hasLasted = _stage == Stage.Refused && (Find(conditions, Stalled) is not null || StallsAt(conditions) <= conditions.Now);
        var type = _stage == Stage.Failed || hasLasted ? Stalled : Reconciling;

        // Each generation and each reason starts the time anew.
        var timed = Find(conditions, type) is null ? conditions with { Old = null } : conditions;
        return [ready, timed.Of(type, true, _cause)];
    }

    private JsonNode? Find(Conditions conditions, string type) => (conditions.Old?["conditions"] as JsonArray)
        ?.Where(old => (long?)old?["observedGeneration"] == conditions.Generation)
        .FirstOrDefault(old => (string?)old?["type"] == type && (string?)old["reason"] == _cause?.Reason);
}
