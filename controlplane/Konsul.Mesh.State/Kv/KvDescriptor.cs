using System.Text.Json.Serialization;
using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Kv;

internal sealed class KvDescriptor : Table<KvTables>, ITrigger<DeadlineExpired>
{
    private const byte EntriesSection = 7;
    private const byte HistorySection = 31;

    public KvDescriptor()
        : base(KvTables.Empty, KvJson.Default, RecordKind.Keys)
    {
        Command<KvSet>(5, "kv_set", KvCommands.Apply);
        Command<KvDelete>(6, "kv_delete", KvCommands.Apply);
        Command<KvRollback>(38, "kv_rollback", KvCommands.Apply);
        Command<KvPurge>(18, "kv_purge", KvCommands.Apply);

        // A separate kind, because older readers would ignore the TTL.
        Command<KvSet>(37, "kv_set_timed", KvCommands.Apply, when: c => c is KvSet { Ttl.Ticks: > 0 });

        // Entries are stored in two sections and digested as one.
        Sections.Add(new(EntriesSection, "Kv", WritePlain, LoadPlain) { Measure = RowSize.OfEncodedKey });
        Records(
            30, "HeldKv", t => t.Entries.Where(e => !e.Value.IsPlain), (e, row) => WriteEntry(e, row.Key, row.Value), ReadHeld,
            (t, rows) => rows.Aggregate(t, AddHeld)).Measure = RowSize.OfEncodedKey;
        Digest(t => t.Entries, SummarizeEntry, (key, _) => Consumer.OfKey(key));
        IndexMap(
            8, "Tombstones", t => t.Tombstones,
            (t, map) => t with { Tombstones = map, TombstonesByAge = t.TombstonesByAge.Rebuild(map, e => (e.Value, e.Key), _ => true) },
            Consumer.Tombstones);

        Records(
            HistorySection, "KvHistoryEntry", t => t.History.Rows.SelectMany(e => e.Value, (e, past) => KeyValuePair.Create(e.Key, past)),
            (e, row) => WritePast(e, row.Key, row.Value), ReadPast, (t, rows) => t with { History = KvHistory.From(rows) })
            .Measure = RowSize.OfEncodedKey;
        Digest(t => t.History.Rows, SummarizeHistory, (_, _) => Consumer.PastValues);
        Records(
            35, "KvHistoryHand", t => [t.History.Hand], (e, hand) => e.Text(hand), d => d.Text(),
            (t, all) => t with { History = t.History with { Hand = all[^1] } });
    }

    public override void DigestValues(TableSet tables, RowEncoder digest) => digest.Text(tables.Get<KvTables>().History.Hand);

    public void On(StateDraft draft, DeadlineExpired change)
    {
        if (change.Kind == DeadlineKind.Key)
        {
            new KvWriter(draft).Remove(change.Key);
        }
    }

    private static RowSummary SummarizeEntry(RowSum sum, string key, KvRow row) =>
        new(sum.Hash(EntriesSection, WriteEntry, key, row), RowSize.OfKey(key.Length + row.Session.Length, row.Value.Length));

    private static void WriteEntry(RowEncoder record, string key, KvRow row)
    {
        if (row.IsPlain)
        {
            record.Text(key).Numbers(row.Flags, row.CreateIndex, row.ModifyIndex).Bytes(row.Value);
        }
        else
        {
            record.Text(key).Text(row.Session).Numbers(row.Flags, row.CreateIndex, row.ModifyIndex, row.Version)
                .Numbers(row.Hold?.LockIndex ?? 0, (ulong)(row.Hold?.Ttl.Ticks ?? 0)).Bytes(row.Value);
        }
    }

    private static void WritePlain(TableSet tables, SnapshotWriter writer)
    {
        foreach (var (key, row) in tables.Get<KvTables>().Entries)
        {
            if (row.IsPlain)
            {
                WriteEntry(writer.Row, key, row);
                writer.WriteRecord(EntriesSection);
            }
        }
    }

    /// <summary>The only section that can be large, so its map and digest are built from the bytes as they are read.</summary>
    private static Section.Loader LoadPlain()
    {
        var (entries, sum) = (new MapBuilder<string, KvRow>(StringComparer.Ordinal), new RowSum());
        return new(Read, Finish);

        void Read(Span<byte> bytes, RowDecoder record)
        {
            var (key, flags, create, modify) = (record.Text(), record.Number(), record.Number(), record.Number());
            entries.Add(key, new KvRow(record.Value(), flags, create, modify));
            sum.Add(Consumer.OfKey(key), new(RowSum.HashRecord(EntriesSection, bytes), RowSize.OfKey(key.Length, record.Rest.Length)));
        }

        void Finish(TableSet tables, TableSet hashed)
        {
            var map = entries.Build();
            tables.Set(tables.Get<KvTables>() with { Entries = map });
            hashed.Set(KvTables.Empty with { Entries = map });
            hashed.RowDigest += sum.Digest;
            hashed.Usage = hashed.Usage.With(sum.Changes);
        }
    }

    private static KeyValuePair<string, KvRow> ReadHeld(RowDecoder record)
    {
        var (key, session) = (record.Text(), record.Text());
        var (flags, create, modify, version) = (record.Number(), record.Number(), record.Number(), record.Number());
        var hold = KvLockAndTtl.Of(record.Number(), session, TimeSpan.FromTicks((long)record.Number()));
        return new(key, new KvRow(record.Value(), flags, create, modify, version, hold));
    }

    private static KvTables AddHeld(KvTables kv, KeyValuePair<string, KvRow> row) => kv.Entries.ContainsKey(row.Key)
        ? throw new ArgumentException($"Duplicate key {row.Key}.")
        : kv with
        {
            Entries = kv.Entries.Set(row.Key, row.Value),
            Held = row.Value.Session.Length == 0 ? kv.Held : kv.Held.Set(KvTables.Holding(row.Key, row.Value.Session), true),
        };

    private static void WritePast(RowEncoder record, string key, KvHistoryEntry past) =>
        record.Text(key).Numbers(past.Version, past.Flags, past.ModifyIndex, past.ReplacedIndex).Bytes(past.Value);

    private static KeyValuePair<string, KvHistoryEntry> ReadPast(RowDecoder record)
    {
        var (key, version, flags, modify, replaced) = (record.Text(), record.Number(), record.Number(), record.Number(), record.Number());
        return new(key, new KvHistoryEntry(version, record.Value(), flags, modify, replaced));
    }

    private static RowSummary SummarizeHistory(RowSum sum, string key, KvHistoryEntry[] kept)
    {
        var (hash, size) = (UInt128.Zero, 0L);
        foreach (var past in kept)
        {
            hash += sum.IsHashing ? past.Digest ??= sum.Hash(HistorySection, WritePast, key, past) : 0;
            size += RowSize.OfKey(key.Length, past.Value.Length);
        }

        return new(hash, size);
    }
}

internal static class KvDraft
{
    extension(StateDraft draft)
    {
        public KvTables Kv { get => draft.Tables.Get<KvTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(KvSet))]
[JsonSerializable(typeof(KvDelete))]
[JsonSerializable(typeof(KvRollback))]
[JsonSerializable(typeof(KvPurge))]
internal sealed partial class KvJson : JsonSerializerContext;
