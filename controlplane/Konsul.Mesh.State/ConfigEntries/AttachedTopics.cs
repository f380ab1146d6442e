using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>An <see cref="IAttachedEntry"/> notifies the watchers of its parent's chain.</summary>
public static class AttachedTopics
{
    /// <summary>The consumer routes that apply to a caller.</summary>
    public static Topic ConsumersOf(string caller) => Topic.ConfigEntry(AttachedRoute.KindWord, $"{QualifiedName.NamespaceOf(caller)}/*");

    /// <param name="entry">As it was or will be.</param>
    internal static void Touch(StateDraft draft, ConfigEntry? entry) => draft.Topics.UnionWith(Of(entry));

    internal static IEnumerable<Topic> Of(ConfigEntry? entry)
    {
        if (entry is IAttachedEntry { Parent: { } parent })
            yield return Topic.Chain(parent.Service);
        if (entry is AttachedRoute { Listeners.IsEmpty: true })
            yield return ConsumersOf(entry.Name);
    }
}
