using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>A resource's desired status.</summary>
/// <param name="Resource">The generation that it is about.</param>
/// <param name="Results">For each <see cref="Outcome"/>: why it was not accepted, and why its entries are not written.</param>
/// <param name="Warning">See <see cref="Report.Warning"/>.</param>
internal sealed record ResourceStatus(ParsedResource Resource, (Problem? Rejected, Problem? Failed)[] Results, Problem? Warning)
{
    public const string ControllerName = "konsul.io/mesh-controller";

    private const int MaxMessageLength = 4096;

    public bool SameAs(ResourceStatus? other) =>
        Resource == other?.Resource && Warning == other.Warning && Results.SequenceEqual(other.Results);

    /// <summary>The new status, or null if <paramref name="current"/> is up to date.</summary>
    public JsonObject? Update(JsonObject? current, DateTimeOffset now)
    {
        if (Resource.Id.Kind.EntryKind is null)
            return UpdateRoute(current, now);
        var (rejected, failed) = Results[0];
        JsonArray conditions = [Condition("Accepted", rejected, current, now), Condition("Synced", rejected ?? failed, current, now)];
        if (Warning is not null)
            conditions.Add(Condition(Resource.Entry is ServiceIntentions ? "IdentityMatches" : "BackendsMeshed", Warning, current, now));
        var status = new JsonObject { ["observedGeneration"] = Resource.Generation, ["conditions"] = conditions };
        return JsonNode.DeepEquals(status, current) ? null : status;
    }

    /// <summary>Other controllers' parents stay as they are, and their order does not matter.</summary>
    private JsonObject? UpdateRoute(JsonObject? current, DateTimeOffset now)
    {
        var existing = (current?["parents"] as JsonArray ?? []).ToLookup(p => p?["controllerName"]?.ToString() == ControllerName);
        var ours = Resource.Parents.Zip(Results, (reference, result) =>
        {
            var old = existing[true].FirstOrDefault(p => JsonNode.DeepEquals(p!["parentRef"], reference));

            // The backends of an invalid route are not resolved.
            JsonArray conditions = [Condition("Accepted", result.Rejected ?? result.Failed, old, now)];
            if (Resource.Route is not null)
                conditions.Add(Condition("ResolvedRefs", Warning, old, now));
            var copy = reference.DeepClone();
            return new JsonObject { ["parentRef"] = copy, ["controllerName"] = ControllerName, ["conditions"] = conditions };
        }).ToList();
        return ours.Count == existing[true].Count() && ours.TrueForAll(p => existing[true].Any(old => JsonNode.DeepEquals(old, p)))
            ? null
            : new JsonObject { ["parents"] = new JsonArray([.. existing[false].Select(p => p?.DeepClone()), .. ours]) };
    }

    private JsonObject Condition(string type, Problem? problem, JsonNode? old, DateTimeOffset now)
    {
        var status = problem is null ? "True" : "False";
        var unchanged = (old?["conditions"] as JsonArray)
            ?.FirstOrDefault(c => c?["type"]?.ToString() == type && c["status"]?.ToString() == status);
        return new JsonObject
        {
            ["type"] = type,
            ["status"] = status,
            ["reason"] = problem?.Reason ?? type,
            ["message"] = problem is null ? "" : problem.Message[..Math.Min(problem.Message.Length, MaxMessageLength)],
            ["observedGeneration"] = Resource.Generation,
            ["lastTransitionTime"] = unchanged?["lastTransitionTime"]?.DeepClone()
                ?? now.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
        };
    }
}
