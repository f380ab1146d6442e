namespace Konsul.Mesh.State.History;

/// <summary>Sequences of revisions in the order in which to drop them. The sorts are stable, so every server gets the same one.</summary>
internal static class EvictionOrder
{
    /// <summary>Reverses a sequence, and gives each revision its own bytes plus those of the ones that outlast it.</summary>
    public static IEnumerable<(Revision Revision, long Depth)> WithDepth(IEnumerable<Revision> order)
    {
        var depth = 0L;
        foreach (var revision in order.Reverse())
            yield return (revision, depth += revision.Bytes);
    }

    /// <summary>Merges sequences for max-min fairness: the next revision always comes from the one with the most bytes left.</summary>
    public static IEnumerable<Revision> LargestFirst(IEnumerable<IEnumerable<Revision>> orders) =>
        orders.SelectMany(WithDepth).OrderByDescending(ranked => ranked.Depth).Select(ranked => ranked.Revision);

    /// <summary>A revision is as old as the write that replaced it, because undoing that write needs it.</summary>
    /// <param name="entries">The revisions of each, oldest first. They keep that order, so no entry gets a gap.</param>
    public static IEnumerable<Revision> OldestFirst(IEnumerable<List<Revision>> entries)
    {
        var ranked = new List<(Revision Revision, ulong Replaced)>();
        foreach (var revisions in entries)
        {
            // An unrecorded deletion has the index 0.
            var replaced = 0UL;
            foreach (var (position, revision) in revisions.Index())
            {
                var successor = revisions.ElementAtOrDefault(position + 1) ?? revision;
                replaced = Math.Max(replaced, successor.Index);
                ranked.Add((revision, replaced));
            }
        }

        return ranked.OrderBy(r => r.Replaced).Select(r => r.Revision);
    }

    /// <summary>The start of a sequence that brings <paramref name="used"/> bytes an eighth below a budget, so that this is rare.</summary>
    public static List<Revision> Excess(IEnumerable<Revision> order, long used, int budget)
    {
        var excess = new List<Revision>();
        foreach (var revision in order)
        {
            if (used <= budget / 8 * 7)
                break;
            excess.Add(revision);
            used -= revision.Bytes;
        }

        return excess;
    }
}
