using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Tables;

/// <summary>The snapshot records of one type.</summary>
/// <param name="Id">Stored in each record. Never change or reuse a value.</param>
/// <param name="Open">Creates the loader for one snapshot.</param>
internal sealed record Section(byte Id, string Name, Action<TableSet, SnapshotWriter> Write, Func<Section.Loader> Open)
{
    /// <summary>Sections are written and loaded in this order.</summary>
    public int Position { get; set; } = Id;

    /// <summary>Estimates a row's size without decoding it.</summary>
    public Func<ReadOnlySpan<byte>, long> Measure { get; set; } = RowSize.OfRecord;

    public static Section Of<TRow>(
        byte id, string name, Func<TableSet, IEnumerable<TRow>> rows, Action<RowEncoder, TRow> write, Func<RowDecoder, TRow> read,
        Action<TableSet, List<TRow>> load)
    {
        return new(id, name, Write, Open);

        void Write(TableSet tables, SnapshotWriter writer)
        {
            foreach (var row in rows(tables))
            {
                write(writer.Row, row);
                writer.WriteRecord(id);
            }
        }

        Loader Open()
        {
            List<TRow> all = [];
            return new((_, row) => all.Add(read(row)), (tables, _) => load(tables, all));
        }
    }

    /// <param name="Read">Takes one record, including its header, and a decoder of its row.</param>
    /// <param name="Finish">Stores the rows in the first set. Rows that it hashed itself also go, with their sum, into the second.</param>
    internal sealed record Loader(Action<Span<byte>, RowDecoder> Read, Action<TableSet, TableSet> Finish);
}
