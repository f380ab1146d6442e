using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Kubernetes.Rollouts;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Versioning;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>Rollouts and entries' histories. The primary datacenter answers, so they may be ahead of the local entries.</summary>
internal sealed class RolloutClient(ServerClient server)
{
    public static bool IsUnsupported(ServerException e) => e.Status == 404 || e.Error.IsLackOf(ServerFeatures.ConfigHistory);

    /// <summary>Null for a deletion.</summary>
    public static ManagedEntry? EntryOf(JsonNode? revision) =>
        revision?["Entry"] is { } json ? new(ConfigEntryReader.ReadStored(JsonSerializer.SerializeToUtf8Bytes(json))) : null;

    public Task<JsonNode?> FindAsync(string id, CancellationToken cancellationToken) =>
        ReadAsync($"/v1/mesh/rollout/{id}?consistent", cancellationToken);

    /// <summary>Newest first.</summary>
    public async Task<JsonArray> HistoryAsync(EntryKey key, CancellationToken cancellationToken) =>
        await ReadAsync($"/v1/mesh/history/{key.PathAndQuery}&consistent", cancellationToken) as JsonArray ?? [];

    /// <summary>The ID of the rollout that a write to the entry would supersede, or null.</summary>
    public async Task<string?> RunningAsync(JsonArray history, CancellationToken cancellationToken) =>
        (string?)history.FirstOrDefault()?["Rollout"] is { Length: > 0 } id
        && (string?)(await FindAsync(id, cancellationToken))?["Status"] == "running" ? id : null;

    public async Task<JsonNode> StartAsync(
        GuardState guard, string revisionName, List<(ManagedEntry Desired, ManagedEntry? Stored)> writes,
        CancellationToken cancellationToken)
    {
        var (entries, cas) = (new JsonArray(), new JsonObject());
        foreach (var (desired, stored) in writes)
        {
            entries.Add(JsonNode.Parse(EntryContent.Of(desired.WithStandbys(stored?.Standbys ?? []).Entry)));
            cas[$"{desired.Key.Kind}/{desired.Key.Name}"] = stored?.Entry.ModifyIndex ?? 0;
        }

        var body = new JsonObject { ["ID"] = guard.RolloutId, ["RevisionName"] = revisionName, ["Entries"] = entries, ["Cas"] = cas };
        if (guard.Annotation?.Duration is { } duration)
            body["Duration"] = duration;
        return (await server.PostAsync("/v1/mesh/rollouts", body, cancellationToken))!;
    }

    private async Task<JsonNode?> ReadAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            return await server.GetAsync(path, cancellationToken);
        }
        catch (ServerException e) when (IsUnsupported(e))
        {
            return null;
        }
    }
}
