using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.History;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>Rollouts and entries' histories. The primary datacenter answers, so they may be ahead of the local entries.</summary>
internal sealed class RolloutClient(ServerClient server)
{
    /// <summary>Null for a deletion.</summary>
    public static ManagedEntry? EntryOf(EntryRevision revision) =>
        revision.Entry is { } json ? new(ConfigEntryReader.ReadStored(JsonSerializer.SerializeToUtf8Bytes(json))) : null;

    /// <summary>Null for an entry that is deleted or has no history.</summary>
    public static ManagedEntry? CurrentEntryOf(IReadOnlyList<EntryRevision> history) =>
        history is [var newest, ..] ? EntryOf(newest) : null;

    /// <summary>The entry as a member of a request. It keeps the standbys of the stored one.</summary>
    public static JsonObject ToJson(ManagedEntry desired, ManagedEntry? stored) =>
        JsonNode.Parse(EntryContent.Of(desired.WithStandbys(stored?.Standbys ?? []).Entry))!.AsObject();

    public Task<RolloutReport?> FindAsync(string id, CancellationToken cancellationToken) =>
        ReadAsync($"{RolloutRoutes.Get.Prefix}{id}?consistent", MeshJson.Default.RolloutReport, cancellationToken);

    /// <summary>Newest first.</summary>
    public async Task<IReadOnlyList<EntryRevision>> HistoryAsync(EntryKey key, CancellationToken cancellationToken)
    {
        var path = $"{HistoryRoutes.History.Prefix}{key.PathAndQuery}&consistent";
        return await ReadAsync(path, MeshJson.Default.IReadOnlyListEntryRevision, cancellationToken) ?? [];
    }

    /// <summary>The ID of the rollout that a write to the entry would supersede, or null.</summary>
    public async Task<string?> RunningAsync(IReadOnlyList<EntryRevision> history, CancellationToken cancellationToken)
    {
        if (history is not [{ Rollout.Length: > 0 } newest, ..])
            return null;
        var rollout = await FindAsync(newest.Rollout, cancellationToken);
        return rollout?.Status == RolloutStatusName.Running ? newest.Rollout : null;
    }

    public async Task<RolloutReport> StartAsync(
        string id, string? duration, string revisionName, List<(ManagedEntry Desired, ManagedEntry? Stored)> writes,
        CancellationToken cancellationToken)
    {
        var request = new StartRolloutRequest
        {
            Id = id,
            RevisionName = revisionName,
            Duration = duration,
            Entries = writes.ConvertAll(write => ToJson(write.Desired, write.Stored)),
            Cas = writes.ToDictionary(
                write => $"{write.Desired.Key.Kind}/{write.Desired.Key.Name}", write => write.Stored?.Entry.ModifyIndex ?? 0),
        };
        var body = JsonSerializer.SerializeToNode(request, MeshJson.Default.StartRolloutRequest)!;
        return (await server.PostAsync(RolloutRoutes.Start.Path, body, cancellationToken)).Deserialize(MeshJson.Default.RolloutReport)!;
    }

    /// <summary>Null if there is no such object.</summary>
    private async Task<T?> ReadAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class => (await server.GetAsync(path, cancellationToken))?.Deserialize(type);
}
