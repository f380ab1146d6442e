using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Tables;

/// <summary>Describes a table whose immutable value is a <typeparamref name="T"/>: its commands, snapshot sections and digest.</summary>
/// <param name="kind">What the rows of a map without consumers of its own are charged to.</param>
internal abstract class Table<T>(T empty, JsonSerializerContext? json, RecordKind kind = RecordKind.System) : Descriptor(json)
{
    private readonly List<Action<T, T, RowSum>> _digests = [];

    public static int Slot { get; private set; }

    public sealed override object? Attach(int slot)
    {
        Slot = slot;
        return empty;
    }

    public sealed override void DigestRows(TableSet before, TableSet after, RowSum sum)
    {
        var (old, now) = (before.Get<T>(), after.Get<T>());
        foreach (var digest in _digests)
        {
            digest(old, now, sum);
        }
    }

    /// <summary>Stores and digests a map whose rows are JSON and contain their key.</summary>
    protected Section JsonMap<TKey, TRow>(
        byte id, string name, Func<T, PersistentMap<TKey, TRow>> get, Func<TRow, TKey> key, Func<T, PersistentMap<TKey, TRow>, T> set,
        Func<TRow, Consumer>? consumer = null)
    {
        JsonTypeInfo<TRow>? type = null;
        return Map(id, name, get, (e, _, row) => e.Json(row, type ??= JsonOf<TRow>()), Read, set, consumer);

        KeyValuePair<TKey, TRow> Read(RowDecoder decoder)
        {
            var row = decoder.Json(type ??= JsonOf<TRow>());
            return new(key(row), row);
        }
    }

    /// <summary>Stores and digests a map from names to indexes.</summary>
    protected void IndexMap(
        byte id, string name, Func<T, PersistentMap<string, ulong>> get, Func<T, PersistentMap<string, ulong>, T> set,
        Consumer? consumer = null) => Map(
            id, name, get, (e, key, index) => e.Text(key).Numbers(index), d => new(d.Text(), d.Number()), set, _ => consumer ?? new(kind));

    /// <summary>Stores and digests a map. <paramref name="set"/> also rebuilds the maps that are derived from it.</summary>
    protected Section Map<TKey, TRow>(
        byte id, string name, Func<T, PersistentMap<TKey, TRow>> get, Action<RowEncoder, TKey, TRow> write,
        Func<RowDecoder, KeyValuePair<TKey, TRow>> read, Func<T, PersistentMap<TKey, TRow>, T> set,
        Func<TRow, Consumer>? consumer = null)
    {
        Digest(get, (sum, key, row) => sum.Summarize(id, write, key, row), (_, row) => consumer?.Invoke(row) ?? new(kind));
        return Stored(id, name, get, write, read, set);
    }

    /// <summary>Stores a map, without digesting it.</summary>
    protected Section Stored<TKey, TRow>(
        byte id, string name, Func<T, PersistentMap<TKey, TRow>> get, Action<RowEncoder, TKey, TRow> write,
        Func<RowDecoder, KeyValuePair<TKey, TRow>> read, Func<T, PersistentMap<TKey, TRow>, T> set)
    {
        // The format requires ascending keys, except for composite ones.
        var order = get(empty).Order;
        return Records(id, name, get, (e, row) => write(e, row.Key, row.Value), read, (table, rows) => set(
            table, PersistentMap<TKey, TRow>.FromSorted(order, default(TKey) is CompositeKey ? rows.OrderBy(r => r.Key, order) : rows)));
    }

    /// <summary>Stores records, without digesting them. <paramref name="load"/> is called only if there are any.</summary>
    protected Section Records<TRow>(
        byte id, string name, Func<T, IEnumerable<TRow>> rows, Action<RowEncoder, TRow> write, Func<RowDecoder, TRow> read,
        Func<T, List<TRow>, T> load)
    {
        Sections.Add(Section.Of(
            id, name, s => rows(s.Get<T>()), write, read, (s, all) => s.Set(all.Count == 0 ? s.Get<T>() : load(s.Get<T>(), all))));
        return Sections[^1];
    }

    protected void JsonRecords<TRow>(byte id, string name, Func<T, IEnumerable<TRow>> rows, Func<T, List<TRow>, T> load) =>
        Records(id, name, rows, (e, row) => e.Json(row, JsonOf<TRow>()), d => d.Json(JsonOf<TRow>()), load);

    /// <summary>Digests a map and counts its size, without storing it.</summary>
    protected void Digest<TKey, TRow>(
        Func<T, PersistentMap<TKey, TRow>> get, Func<RowSum, TKey, TRow, RowSummary> summarize, Func<TKey, TRow, Consumer> consumer) =>
        _digests.Add((before, after, sum) => MapDifference.Visit(
            get(before), get(after), (sum, summarize, consumer),
            static (s, key, row) => s.sum.Remove(s.consumer(key, row), s.summarize(s.sum, key, row)),
            static (s, key, row) => s.sum.Add(s.consumer(key, row), s.summarize(s.sum, key, row))));
}
