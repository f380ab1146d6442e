using Konsul.Mesh.Model;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.History;

/// <summary>Records one write, and drops revisions so that the writer pushes out only the history of entries that it wrote.</summary>
/// <remarks>
/// Each <see cref="Account"/> has its own budget. The number of tokens has no limit, so their accounts also have a total. Only beyond
/// that can a write cost another token's history: the largest namespace pays, and in it the largest token. Mesh-wide entries never do.
/// </remarks>
internal sealed class HistoryBudgets
{
    public const int MeshKindBytes = 4 << 20;
    public const int TokenBytes = 16 << 20;
    public const int AllTokensBytes = 48 << 20;

    private readonly List<Revision> _dropped = [];
    private ConfigHistory _history;

    private HistoryBudgets(ConfigHistory history) => _history = history;

    public static ConfigHistory Record(ConfigHistory history, EntriesChanged write, ulong index)
    {
        var budgets = new HistoryBudgets(history);
        var accounts = write.Changes.Select(change => budgets.Add(change, write.Stamp, index)).Distinct().ToList();
        foreach (var account in accounts)
            budgets.Limit(account);
        budgets.LimitAllTokens();
        budgets.MarkIncompleteReleases();
        return budgets._history;
    }

    /// <summary>Drops an eighth of the bytes, from the largest namespace and in it from the largest account.</summary>
    public static ConfigHistory Compact(ConfigHistory history)
    {
        var budgets = new HistoryBudgets(history);
        var order = EvictionOrder.LargestFirst(history.ByEntry.GroupBy(NamespaceOf).Select(LargestAccountFirst));
        budgets.Drop(EvictionOrder.Excess(order, history.Bytes, (int)history.Bytes));
        budgets.MarkIncompleteReleases();
        return budgets._history;
    }

    private static IEnumerable<Revision> LargestAccountFirst(IEnumerable<List<Revision>> entries) =>
        EvictionOrder.LargestFirst(entries.GroupBy(Account.Of).Select(EvictionOrder.OldestFirst));

    private static string NamespaceOf(List<Revision> entry) => QualifiedName.NamespaceOf(entry[0].Name);

    /// <returns>The account that the entry is now charged to.</returns>
    private Account Add(EntryChange change, RevisionStamp stamp, ulong index)
    {
        var revisions = _history.After(change, stamp, index);
        if (change.Before is null && revisions[^1].Number > 1)
            revisions[^1] = revisions[^1] with { IsLateCreation = true };

        var expired = ConfigHistory.CountExpired(revisions);
        var kept = revisions[expired..];
        _dropped.AddRange(revisions[..expired]);
        _history = _history.With(change.Key.Kind, change.Key.Name, kept);
        return Account.Of(kept);
    }

    /// <summary>The largest namespace pays, because one token may write for many tenants, as the Kubernetes controller's does.</summary>
    private void Limit(Account account)
    {
        var used = _history.Usage.GetValueOrDefault(account);
        var budget = account.IsMeshWide ? MeshKindBytes : TokenBytes;
        if (used <= budget)
            return;

        var namespaces = _history.ByEntry.Where(entry => Account.Of(entry) == account).GroupBy(NamespaceOf);
        var order = EvictionOrder.LargestFirst(namespaces.Select(EvictionOrder.OldestFirst));
        Drop(EvictionOrder.Excess(order, used, budget));
    }

    private void LimitAllTokens()
    {
        var used = _history.Bytes - _history.Usage.From(Account.FirstMeshWide).Sum(account => account.Value);
        if (used <= AllTokensBytes)
            return;

        var namespaces = _history.ByEntry.Where(entry => !Account.Of(entry).IsMeshWide).GroupBy(NamespaceOf);
        var order = EvictionOrder.LargestFirst(namespaces.Select(LargestAccountFirst));
        Drop(EvictionOrder.Excess(order, used, AllTokensBytes));
    }

    private void Drop(List<Revision> revisions)
    {
        var floors = _history.Floors;
        foreach (var newest in revisions.Where(revision => _history.Beside(revision, 1) is null))
            floors = floors.Raise(newest);
        _history = _history.Without(revisions) with { Floors = floors };
        _dropped.AddRange(revisions);
    }

    /// <summary>When an entry has lost its last trace of a release, only the release's other revisions can tell that it had one.</summary>
    private void MarkIncompleteReleases()
    {
        var lost = _dropped.Where(revision => revision.Stamp.Name.Length > 0 && !HasTrace(revision))
            .Select(revision => revision.Stamp with { Reason = "", Time = null })
            .Distinct()
            .ToLookup(stamp => stamp.Name);
        if (lost.Count == 0)
            return;

        var survivors = _history.All.Where(r => lost.Contains(r.Stamp.Name) && lost[r.Stamp.Name].Any(r.Stamp.IsSameRelease));
        foreach (var survivor in survivors.Where(revision => !revision.IsReleaseIncomplete).ToList())
            _history = _history.Amend(survivor with { IsReleaseIncomplete = true });

        bool HasTrace(Revision dropped) => _history.Recorded(dropped.Kind, dropped.Name).Exists(r => r.Stamp.IsSameRelease(dropped.Stamp));
    }
}
