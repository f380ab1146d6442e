using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.History;

/// <summary>The recent revisions of config entries, including deleted ones. <see cref="HistoryBudgets"/> decides which are kept.</summary>
public sealed record ConfigHistory
{
    public const int MaxRevisions = 16;
    public const int MaxEntryBytes = 2 << 20;

    public IEnumerable<Revision> All => Rows.Values;

    internal PersistentMap<CompositeKey, Revision> Rows { get; private init; } =
        PersistentMap<CompositeKey, Revision>.Empty(CompositeKey.Order);

    internal RevisionFloors Floors { get; init; } = RevisionFloors.Empty;

    /// <summary>The bytes that are charged to each account. Derived from the rows.</summary>
    internal PersistentMap<Account, long> Usage { get; private init; } = PersistentMap<Account, long>.Empty(Account.Order);

    internal long Bytes { get; private init; }

    /// <summary>Each entry's revisions, oldest first.</summary>
    internal IEnumerable<List<Revision>> ByEntry => All.GroupBy(revision => (revision.Kind, revision.Name), (_, own) => own.ToList());

    /// <summary>Oldest first. The last one is <paramref name="current"/>, even if its write was not recorded.</summary>
    public List<Revision> Of(string kind, string name, ConfigEntry? current)
    {
        var revisions = Recorded(kind, name);
        if (revisions.LastOrDefault()?.Entry?.ModifyIndex != current?.ModifyIndex)
            revisions.Add(Revision.Of(kind, name, NextNumber(kind, name, revisions), current?.ModifyIndex ?? 0, new(), current));
        return revisions;
    }

    /// <summary>A neighbor of a revision: -1 for the previous one. Null if it is not kept.</summary>
    public Revision? Beside(Revision revision, int offset) =>
        Rows.GetValueOrDefault((revision with { Number = revision.Number + offset }).Key);

    /// <summary>Oldest first.</summary>
    internal List<Revision> Recorded(string kind, string name) =>
        [.. Rows.From(new(kind, name)).Select(row => row.Value).TakeWhile(r => r.Kind == kind && r.Name == name)];

    /// <summary>An entry's revisions, oldest first, with that of a change at the end.</summary>
    internal List<Revision> After(EntryChange change, RevisionStamp stamp, ulong index)
    {
        var (kind, name) = change.Key;
        var revisions = Of(kind, name, change.Before);
        revisions.Add(Revision.Of(kind, name, NextNumber(kind, name, revisions), index, stamp, change.After));
        return revisions;
    }

    /// <summary>How many of an entry's oldest revisions exceed its own limits. The last two stay, so that a change can be undone.</summary>
    internal static int CountExpired(List<Revision> revisions)
    {
        var kept = EvictionOrder.WithDepth(revisions)
            .TakeWhile((revision, age) => age < 2 || (age < MaxRevisions && revision.Depth <= MaxEntryBytes));
        return revisions.Count - kept.Count();
    }

    /// <summary>With the rows of a snapshot.</summary>
    internal ConfigHistory Load(PersistentMap<CompositeKey, Revision> rows)
    {
        var history = new ConfigHistory { Rows = rows, Floors = Floors };
        return history.ByEntry.Aggregate(history, (charged, revisions) => charged.Charge(revisions, sign: 1));
    }

    /// <summary>With these revisions, oldest first, in place of all that an entry has.</summary>
    internal ConfigHistory With(string kind, string name, List<Revision> revisions)
    {
        var old = Recorded(kind, name);
        var rows = Rows;
        foreach (var removed in old.ExceptBy(revisions.Select(r => r.Number), r => r.Number))
            rows = rows.Remove(removed.Key);
        foreach (var added in revisions.Except<Revision>(old, ReferenceEqualityComparer.Instance))
            rows = rows.Set(added.Key, added);
        return (this with { Rows = rows }).Charge(old, sign: -1).Charge(revisions, sign: 1);
    }

    internal ConfigHistory Without(IEnumerable<Revision> dropped)
    {
        var history = this;
        foreach (var numbers in dropped.GroupBy(r => (r.Kind, r.Name), r => r.Number))
        {
            var (kind, name) = numbers.Key;
            history = history.With(kind, name, [.. Recorded(kind, name).ExceptBy(numbers, r => r.Number)]);
        }

        return history;
    }

    /// <summary>With another version of a kept revision, which has the same size and actor.</summary>
    internal ConfigHistory Amend(Revision revision) => this with { Rows = Rows.Set(revision.Key, revision) };

    private long NextNumber(string kind, string name, List<Revision> revisions) =>
        (revisions.LastOrDefault()?.Number ?? Floors.Of(kind, name)) + 1;

    /// <summary>Adds one entry's revisions to the totals, or subtracts them.</summary>
    private ConfigHistory Charge(List<Revision> revisions, int sign)
    {
        if (revisions.Count == 0)
            return this;

        var account = Account.Of(revisions);
        var change = sign * revisions.Sum(r => (long)r.Bytes);
        var balance = Usage.GetValueOrDefault(account) + change;
        return this with { Usage = balance == 0 ? Usage.Remove(account) : Usage.Set(account, balance), Bytes = Bytes + change };
    }
}
