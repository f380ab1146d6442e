using System.Runtime.InteropServices;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Kv;

/// <summary>Performs all key changes, keeping entries, tombstones, history, deadlines and session locks consistent.</summary>
internal sealed class KvWriter(StateDraft draft)
{
    private KvTables Tables
    {
        get => draft.Kv;
        set => draft.Kv = value;
    }

    public KvRow? Find(string key) => Tables.Entries.TryGetValue(key, out var row) ? row : null;

    /// <summary>An identical write is a no-op, unless it restarts a TTL.</summary>
    public KvRow Put(string key, ReadOnlyMemory<byte> value, ulong flags, KvLockAndTtl? hold)
    {
        var old = Find(key);
        var sameValue = old is not null && old.Flags == flags && IsSame(value, old.Value);
        if (sameValue && old!.Hold == hold && hold is not { Ttl.Ticks: > 0 })
        {
            return old;
        }

        var row = old is null
            ? new KvRow(Own(value), flags, draft.Index, draft.Index, Tables.History.Last(key) + 1, hold)
            : new KvRow(sameValue ? old.Value : Own(value), flags, old.CreateIndex, draft.Index, sameValue ? old.Version : old.Version + 1, hold);
        if (old is not null && !sameValue)
        {
            Remember(key, old);
        }

        Tables = KvTombstones.RemoveTombstone(Tables, key) with { Entries = Tables.Entries.Set(key, row), Index = draft.Index };
        Follow(key, old?.Hold, hold);
        draft.Topics.Add(Topic.KvKey(key));
        return row;
    }

    /// <summary>The value stays, the lock is free.</summary>
    public void Release(string key)
    {
        if (Find(key) is { } row)
        {
            Put(key, row.Value, row.Flags, KvLockAndTtl.Of(row.Hold?.LockIndex ?? 0, "", row.Hold?.Ttl ?? default));
        }
    }

    /// <summary>Succeeds even if the target does not exist.</summary>
    public void Remove(string key)
    {
        if (Find(key) is not { } row)
        {
            return;
        }

        Remember(key, row);
        Tables = KvTombstones.AddTombstone(Tables, key, draft.Index) with { Entries = Tables.Entries.Remove(key), Index = draft.Index };
        Follow(key, row.Hold, null);
        draft.Topics.Add(Topic.KvKey(key));
    }

    /// <summary>Per-key bookkeeping for a bulk delete.</summary>
    public void Forget(string key, KvRow row, bool remember)
    {
        if (remember)
        {
            Remember(key, row);
        }

        Follow(key, row.Hold, null);
    }

    /// <summary>Reads a paged value only if it must.</summary>
    private static bool IsSame(ReadOnlyMemory<byte> a, ReadOnlyMemory<byte> b) =>
        a.Length == b.Length && (a.Equals(b) || a.Span.SequenceEqual(b.Span));

    /// <summary>Avoids a copy when the value is paged out already, or a decoded command owns its array.</summary>
    private ReadOnlyMemory<byte> Own(ReadOnlyMemory<byte> value)
    {
        if ((PagedValue.Behind(value) ?? draft.Memory.PageOut(value.Span, draft.Basis.Usage.Total)) is { } paged)
        {
            return paged.Memory;
        }

        return MemoryMarshal.TryGetArray(value, out var own) && own.Array!.Length == own.Count ? value : value.ToArray();
    }

    /// <summary>Skips values written and replaced within one transaction, which were never visible.</summary>
    private void Remember(string key, KvRow row)
    {
        if (row.ModifyIndex != draft.Index && !Model.NamespacedKey.IsSecret(key))
        {
            Tables = Tables with { History = Tables.History.Add(key, row, draft.Index) };
        }
    }

    private void Follow(string key, KvLockAndTtl? old, KvLockAndTtl? now)
    {
        var (before, after) = (old?.Session ?? "", now?.Session ?? "");
        if (before != after)
        {
            var held = Tables.Held;
            held = before.Length == 0 ? held : held.Remove(KvTables.Holding(key, before));
            held = after.Length == 0 ? held : held.Set(KvTables.Holding(key, after), true);
            Tables = Tables with { Held = held };
        }

        if (now is { Ttl.Ticks: > 0 })
        {
            DeadlineTable.Set(draft, DeadlineKind.Key, key, now.Ttl);
        }
        else if (old is { Ttl.Ticks: > 0 })
        {
            DeadlineTable.Remove(draft, DeadlineKind.Key, key);
        }
    }
}
