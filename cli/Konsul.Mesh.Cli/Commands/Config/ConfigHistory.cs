using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.History;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Cli.Commands.Config;

/// <summary>The kept revisions of one config entry, newest first.</summary>
/// <param name="Json">The same revisions for the JSON and YAML output, with any fields that a newer server adds.</param>
internal sealed record ConfigHistory(List<EntryRevision> Revisions, JsonArray Json)
{
    public const string Feature = "config history";

    public EntryRevision Newest => Revisions[0];

    public string Key => KeyOf(Newest);

    public static string KeyOf(RevisionSummary revision) => TableView.Printable($"{revision.Kind}/{revision.Name}");

    public static async Task<ConfigHistory> ReadAsync(Invocation run, string kind, string name, string query = "")
    {
        var response = await run.Api.GetAsync($"{HistoryRoutes.History.Prefix}{kind}/{ApiPath.Segment(name)}{query}", run.Cancellation);
        run.Progress();
        var json = response.Found(Feature).Array();
        return json is [not null, ..]
            ? new([.. response.Read(MeshJson.Default.IReadOnlyListEntryRevision)], json)
            : throw new CliException(CliExit.Failed, $"{kind}/{name} has no history");
    }

    /// <summary>A check-and-set needs the primary datacenter's index. A secondary's copy has its own, but the same content.</summary>
    public static async Task<ulong> PrimaryIndexAsync(Invocation run, EntryChange change)
    {
        try
        {
            var original = change.Before is null ? null : EntryOf((await ReadAsync(run, change.Kind, change.Name, "?ns=default")).Newest);
            return original is not null && ConfigDiff.Of(original, change.Before).Count == 0 ? original.ModifyIndex : change.Cas;
        }
        catch (CliException e) when (e.Status is 404 or 503)
        {
            return change.Cas;
        }
    }

    /// <summary>An entry's name is qualified already, so --namespace must not apply to it.</summary>
    public static Task WarnUnlessNamedAsync(Invocation run, ConfigEntry entry) =>
        WarnUnlessNamedAsync(run, entry.Kind, entry.Name, "?ns=default");

    /// <summary>A write that changes nothing makes no revision.</summary>
    public static async Task WarnUnlessNamedAsync(Invocation run, string kind, string name, string query = "")
    {
        if (run.Value(RevisionName.Option) is not { } wanted)
            return;
        try
        {
            if ((await ReadAsync(run, kind, name, query)).Revisions.TrueForAll(revision => revision.RevisionName != wanted))
                RevisionName.WarnUnused(run, $"{kind}/{name} has no new revision");
        }
        catch (CliException e) when (e.Status == 404)
        {
            RevisionName.WarnUnused(run, e.Message);
        }
        catch (CliException e)
        {
            Renderer.WriteError(run.Environment.Error, $"konsulctl: warning: --revision-name may have had no effect: {e.Message}\n");
        }
    }

    /// <summary>The revision with this number, or the newest with this name.</summary>
    public EntryRevision Find(string revision) =>
        Revisions.Find(r => revision.Length > 0 && ($"{r.Revision}" == revision || r.RevisionName == revision))
        ?? throw new CliException(
            CliExit.Failed, $"{Key} has no revision \"{revision}\"; revisions {Revisions[^1].Revision} to {Newest.Revision} are kept");

    /// <summary>Null if the entry's history begins with its creation in <paramref name="revision"/>.</summary>
    public EntryRevision? Before(EntryRevision revision)
    {
        var before = Revisions.ElementAtOrDefault(Revisions.IndexOf(revision) + 1);
        var isRecordedCreation = revision.Action == EntryAction.Create && revision.Time is not null;
        return before is not null || isRecordedCreation
            ? before
            : throw new CliException(CliExit.Failed, $"no revision of {Key} before {revision.Revision} is kept");
    }

    public EntryChange Change(EntryRevision? from, EntryRevision to) => new(Newest.Kind, Newest.Name, EntryOf(from), EntryOf(to));

    private static ConfigEntry? EntryOf(EntryRevision? revision) => revision?.Entry is { } entry ? ConfigCommands.Read(entry) : null;
}
