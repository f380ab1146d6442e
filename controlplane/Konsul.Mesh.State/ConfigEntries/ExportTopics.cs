using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>A change of the exported-services entry notifies only the watchers of the names whose peers have changed.</summary>
public static class ExportTopics
{
    /// <summary>The key is a name or a wildcard.</summary>
    public const string Kind = "Export";

    public static IEnumerable<Topic> Of(string service) => Intention.PatternsOf(service).Select(pattern => new Topic(Kind, pattern));

    internal static void Touch(StateDraft draft, ConfigEntry? old, ConfigEntry? next) => draft.Topics.UnionWith(OfChange(old, next));

    internal static IEnumerable<Topic> OfChange(ConfigEntry? old, ConfigEntry? next)
    {
        if ((old ?? next) is not ExportedServices)
            return [];

        var changed = GrantsOf(old).ToHashSet();
        changed.SymmetricExceptWith(GrantsOf(next));
        return changed.Select(grant => new Topic(Kind, grant.Pattern));
    }

    private static IEnumerable<(string Pattern, string Peer)> GrantsOf(ConfigEntry? entry) => (entry as ExportedServices)?.Grants() ?? [];
}
