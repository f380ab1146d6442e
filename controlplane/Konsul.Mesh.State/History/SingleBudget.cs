using Konsul.Mesh.Model;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.History;

/// <summary>
/// How 0.2.0 records changes: all entries share one budget, and the largest namespaces lose their oldest revisions. It applies to the log
/// entries from before <see cref="HistoryBudgets"/>, so its results must never change.
/// </summary>
internal static class SingleBudget
{
    public const int MaxBytes = 16 << 20;

    public static ConfigHistory Record(ConfigHistory history, EntriesChanged write, ulong index)
    {
        foreach (var change in write.Changes)
        {
            var revisions = history.After(change, write.Stamp, index);
            history = history.With(change.Key.Kind, change.Key.Name, revisions[ConfigHistory.CountExpired(revisions)..]);
            if (history.Bytes <= MaxBytes)
                continue;

            var namespaces = history.All.GroupBy(r => QualifiedName.NamespaceOf(r.Name));
            var order = EvictionOrder.LargestFirst(namespaces.Select(revisions => revisions.OrderBy(r => r.Index)));
            history = history.Without(EvictionOrder.Excess(order, history.Bytes, MaxBytes));
        }

        return history;
    }
}
