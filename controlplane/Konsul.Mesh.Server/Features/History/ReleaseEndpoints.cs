using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.History;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Features.History;

/// <summary>Rolls back all entries of a <see cref="NamedRelease"/> in one write.</summary>
internal sealed class ReleaseEndpoints(ReplicatedState state, EmptySubsets emptySubsets, TimeProvider time) : IEndpoints
{
    /// <summary>Without the release's name, because diagnoses show a reason as the servers' own words.</summary>
    private const string Reason = "rollback of a release";

    private const int MaxEntriesShown = 3;

    private readonly ConfigSetWrites _writes = new(state);

    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute(HistoryRoutes.RollBackRelease.Path) { IsShared = true, AllNamespaces = true }.Post(RouteRule.Handler, RollBackAsync)];

    private static void RequireUnchanged(NamedRelease release, List<Restoration> restorations)
    {
        var changed = restorations.FindAll(restoration => restoration.IsChangedSince);
        if (changed.Count == 0)
            return;

        var others = changed.Count > MaxEntriesShown ? $" and {changed.Count - MaxEntriesShown} more" : "";
        throw new ApiException(
            409,
            $"{string.Join(", ", changed.Take(MaxEntriesShown))}{others} changed after the release \"{JsonValues.Shown(release.Name)}\". "
            + "Roll back the later changes first, or force the rollback to discard them");
    }

    /// <summary>Includes the entries that are already as they were, so that no concurrent write or rollout changes them.</summary>
    private static ChangeSet ChangesOf(List<Restoration> restorations, DateTimeOffset now)
    {
        var writes = new List<SetConfigEntry>();
        var deletes = new List<DeleteConfigEntry>();
        foreach (var restoration in restorations)
        {
            var index = restoration.Current?.ModifyIndex ?? 0;
            if (restoration.Previous is { } entry)
                writes.Add(ConfigEndpoints.CommandOf(entry, now) with { Cas = index });
            else
                deletes.Add(new() { Kind = restoration.Kind, Name = restoration.Name, Cas = index });
        }

        return new([.. writes], [.. deletes]);
    }

    private static RestoredEntry ResponseOf(Restoration restoration, bool isDryRun) => new()
    {
        Kind = restoration.Kind,
        Name = restoration.Name,
        Action = ConfigSetEndpoints.ActionOf(restoration.Current, restoration.Previous),
        ChangedSince = restoration.IsChangedSince,
        Before = EntryJson.Of(restoration.Current),
        After = isDryRun ? new RemovedCredentials(restoration.Current).Hide(restoration.Previous) : EntryJson.Of(restoration.Previous),
    };

    private async Task RollBackAsync(ApiContext context)
    {
        var (isDryRun, isForced) = (TrafficQuery.Flag(context, "dry-run"), TrafficQuery.Flag(context, "force"));
        var name = RevisionNames.Check(context.Query.Value("name"));
        var stamp = RevisionNames.StampOf(context) with { Reason = Reason };
        if (name.Length == 0)
            throw ApiException.BadRequest("Must provide the name of the release");
        if (stamp.Name == name)
            throw ApiException.BadRequest("The rollback of a release cannot have the release's name");

        await state.BarrierAsync(context.Aborted);
        var view = state.View;
        var release = NamedRelease.Find(context, view.History, name, context.Query.Value("actor"));
        var restorations = Restoration.Of(release, view);
        if (!isForced)
            RequireUnchanged(release, restorations);

        var changes = ChangesOf(restorations, time.GetUtcNow());
        var (_, after) = await _writes.WriteAsync(context, new() { Changes = changes, Stamp = stamp }, isDryRun);
        ConfigEndpoints.WarnOfRestored(context, restorations.Select(restoration => restoration.Previous));
        emptySubsets.Warn(context, restorations.Select(restoration => restoration.Name), after);
        await context.JsonAsync(restorations.ConvertAll(r => ResponseOf(r, isDryRun)), MeshJson.Default.IReadOnlyListRestoredEntry);
    }
}
