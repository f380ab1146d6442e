using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.State;
using Konsul.Mesh.State.History;

namespace Konsul.Mesh.Server.Features.History;

/// <summary>What the rollback of a release does to one entry. Null stands for no entry.</summary>
/// <param name="Released">As the release left it.</param>
/// <param name="Previous">As it was before the release.</param>
internal sealed record Restoration(string Kind, string Name, ConfigEntry? Current, ConfigEntry? Released, ConfigEntry? Previous)
{
    /// <summary>Whether restoring it discards a later change. Content decides, so releases can be undone one after another.</summary>
    public bool IsChangedSince => !EntryContent.AreSame(Current, Released) && !EntryContent.AreSame(Current, Previous);

    /// <exception cref="ApiException">410: the history no longer has all that the rollback needs.</exception>
    public static List<Restoration> Of(NamedRelease release, StateView view) =>
        [.. release.Revisions.GroupBy(r => (r.Kind, r.Name), (_, revisions) => Of(release, [.. revisions], view))];

    public override string ToString() => $"{Kind}/{Name}";

    /// <param name="written">The release's revisions of one entry, oldest first.</param>
    private static Restoration Of(NamedRelease release, List<Revision> written, StateView view)
    {
        var last = written[^1];
        if (last.IsReleaseIncomplete)
            throw Gone(release, "its revisions of some entries are no longer kept");

        // A canary writes its splitter once for each step. A use of the name before another's write is an earlier release.
        var first = last;
        while (written.Find(revision => revision.Number == first.Number - 1) is { } step)
            first = step;

        var previous = view.History.Beside(first, -1);
        var isCreation = first.Number == 1 || first.IsLateCreation;
        if (previous is null && !isCreation)
            throw Gone(release, $"revision {first.Number - 1} of {first.Kind}/{first.Name} is no longer kept");
        return new(last.Kind, last.Name, view.Config.Find(last.Kind, last.Name), last.Entry, previous?.Entry);
    }

    private static ApiException Gone(NamedRelease release, string reason) =>
        new(410, $"The release \"{JsonValues.Shown(release.Name)}\" cannot be rolled back, because {reason}. Apply the earlier entries");
}
