using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Tables;

/// <summary>One immutable value per table. Never modified once a view holds it.</summary>
internal sealed class TableSet(StateSchema schema, object?[] tables)
{
    public StateSchema Schema => schema;

    /// <summary>The index that clients see: the log's plus <see cref="IndexOffset"/>, which restores increase.</summary>
    public ulong Index { get; set; }

    public ulong IndexOffset { get; set; }

    /// <summary>The sum of all row hashes.</summary>
    public UInt128 RowDigest { get; set; }

    public StateUsage Usage { get; set; } = StateUsage.Empty;

    public ReadOnlySpan<object?> Slots => tables;

    public T Get<T>() => (T)tables[Table<T>.Slot]!;

    public void Set<T>(T table) => tables[Table<T>.Slot] = table;

    public TableSet Copy(ulong index, ulong indexOffset) => new(schema, [.. tables]) { Index = index, IndexOffset = indexOffset };
}
