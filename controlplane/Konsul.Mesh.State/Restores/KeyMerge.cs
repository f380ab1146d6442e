using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Restores;

/// <summary>
/// Restores the keys in one pass over both sorted tables, and reads no value. Runs after the sessions' merge.
/// Clients use a key's LockIndex and its ModifyIndex as fencing tokens, so neither may fall, and a lock never returns to an earlier holder.
/// </summary>
internal sealed class KeyMerge(StateDraft draft, TableSet live, TableSet saved, SnapshotOrigin origin)
{
    public void Run()
    {
        MergeLockDelays();
        var entries = new MapBuilder<string, KvRow>(StringComparer.Ordinal);
        var kv = draft.Kv with { Held = KvTables.Empty.Held };
        foreach (var (key, now, then) in Join(live.Get<KvTables>().Entries, kv.Entries))
        {
            var row = Merge(key, now, then);
            if (row is null)
                continue;

            entries.Add(key, row);
            if (row.Session.Length > 0)
                kv = kv with { Held = kv.Held.Set(KvTables.Holding(key, row.Session), true) };
            if (then is null)
                kv = KvTombstones.RemoveTombstone(kv, key);
        }

        // The keys that vanish have no tombstones, so the index of every prefix has to move.
        draft.Kv = kv with { Entries = entries.Build(), Index = draft.Index, ReapedIndex = draft.Index };
    }

    /// <summary>A full outer join by key.</summary>
    private static IEnumerable<(string Key, KvRow? Now, KvRow? Then)> Join(
        PersistentMap<string, KvRow> liveRows, PersistentMap<string, KvRow> savedRows)
    {
        var (now, then) = (liveRows.GetEnumerator(), savedRows.GetEnumerator());
        var (hasNow, hasThen) = (now.MoveNext(), then.MoveNext());
        while (hasNow || hasThen)
        {
            var order = !hasThen ? -1 : !hasNow ? 1 : string.CompareOrdinal(now.Current.Key, then.Current.Key);
            var key = order <= 0 ? now.Current.Key : then.Current.Key;
            yield return (key, order <= 0 ? now.Current.Value : null, order >= 0 ? then.Current.Value : null);
            if (order <= 0)
                hasNow = now.MoveNext();
            if (order >= 0)
                hasThen = then.MoveNext();
        }
    }

    private static ulong LockIndexOf(KvRow? row) => row?.Hold?.LockIndex ?? 0;

    private static Session? HolderOf(TableSet tables, string key, KvRow? row) => row is { Session.Length: > 0 }
        ? tables.Get<SessionTables>().Sessions.GetValueOrDefault(KvTables.Holding(key, row.Session).First)
        : null;

    private void MergeLockDelays()
    {
        var liveDelays = live.Get<DeadlineTable>().Rows.Values;
        var delays = origin == SnapshotOrigin.Past ? liveDelays.Concat(draft.Deadlines.Rows.Values) : liveDelays;
        foreach (var delay in delays.Where(deadline => deadline.Kind == DeadlineKind.LockDelay))
            draft.CopyDeadline(live, DeadlineKind.LockDelay, delay.Key);
    }

    /// <returns>Null if the key does not exist after the restore.</returns>
    private KvRow? Merge(string key, KvRow? now, KvRow? then)
    {
        if (origin != SnapshotOrigin.OtherMesh && RunningRecords.Contains(key))
            return now is null && origin == SnapshotOrigin.Ahead ? then : KeepLive(key, now);

        var lockIndex = Math.Max(LockIndexOf(now), LockIndexOf(then));
        if (HolderOf(draft.Tables, key, now) is not null)
            return WithLock(KeepLive(key, now)!, now, lockIndex, now!.Session);

        // The holder of a dropped session may still be working.
        var dropped = HolderOf(live, key, now);
        if (dropped is { LockDelay.Ticks: > 0 })
            DeadlineTable.Set(draft, DeadlineKind.LockDelay, key, dropped.LockDelay);

        var isUncontested = origin != SnapshotOrigin.Past && dropped is null && LockIndexOf(now) < LockIndexOf(then);
        if (isUncontested && HolderOf(draft.Tables, key, then) is not null)
            return WithLock(then!, now, lockIndex, then!.Session);

        // A key that goes with its session, as that of an etcd lease does, is no data that could come back.
        if (then is not null && HolderOf(saved, key, then)?.Behavior != SessionBehavior.Delete)
            return WithLock(then, now, lockIndex, "");

        // A lock's key is the only place where its count of holders is stored.
        if (now is not null && lockIndex > 0 && dropped?.Behavior != SessionBehavior.Delete)
            return WithLock(KeepLive(key, now)!, now, lockIndex, "");
        DeadlineTable.Remove(draft, DeadlineKind.Key, key);
        return null;
    }

    private KvRow? KeepLive(string key, KvRow? now)
    {
        draft.CopyDeadline(live, DeadlineKind.Key, key);
        return now;
    }

    /// <summary>The same row, unless its lock differs or it undoes a later change. Then the restore counts as a write.</summary>
    private KvRow WithLock(KvRow row, KvRow? now, ulong lockIndex, string session)
    {
        var undoesChange = now is null ? origin == SnapshotOrigin.Past : row.ModifyIndex < now.ModifyIndex;
        if (!undoesChange && LockIndexOf(row) == lockIndex && row.Session == session)
            return row;
        var hold = KvLockAndTtl.Of(lockIndex, session, row.Hold?.Ttl ?? TimeSpan.Zero);
        return new KvRow(row.Value, row.Flags, row.CreateIndex, draft.Index, row.Version, hold);
    }
}
