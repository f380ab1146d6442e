using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>The topics that a change of a config entry notifies.</summary>
public static class EntryTopics
{
    /// <summary>All but those of the services that a terminating gateway links by a wildcard, which depend on the catalog.</summary>
    /// <param name="old">Null if the entry was created.</param>
    /// <param name="next">Null if it was deleted.</param>
    public static IEnumerable<Topic> OfChange(string kind, string name, ConfigEntry? old, ConfigEntry? next) =>
    [
        .. OfName(kind, name), .. ExportTopics.OfChange(old, next),
        .. AttachedTopics.Of(old), .. AttachedTopics.Of(next),
        .. TerminatingGatewayTopics.OfNamedLinks(old), .. TerminatingGatewayTopics.OfNamedLinks(next),
    ];

    /// <summary>Those that do not depend on the entry's content.</summary>
    internal static IEnumerable<Topic> OfName(string kind, string name)
    {
        yield return Topic.ConfigEntries(kind);
        yield return Topic.ConfigEntry(kind, name);
        if (kind is ServiceDefaults.KindWord or ServiceRouter.KindWord or ServiceSplitter.KindWord or ServiceResolver.KindWord)
            yield return Topic.Chain(name);
    }
}
