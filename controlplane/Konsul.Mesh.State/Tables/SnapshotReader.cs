using System.Text.Json;
using Konsul.Mesh.State.Snapshots;

namespace Konsul.Mesh.State.Tables;

/// <summary>
/// Reads and verifies a whole snapshot before anything is published. One block is decoded while the next is read and verified in parallel;
/// the result is deterministic.
/// </summary>
internal sealed class SnapshotReader
{
    private readonly StateSchema _schema;
    private readonly Dictionary<int, Section.Loader> _loaders;

    private SnapshotReader(StateSchema schema) =>
        (_schema, _loaders) = (schema, schema.Sections.ToDictionary(s => (int)s.Id, s => s.Open()));

    /// <returns>With its row digest.</returns>
    /// <exception cref="SnapshotDamagedException">Names the offset.</exception>
    public static TableSet Read(StateSchema schema, Stream source)
    {
        var (reader, blocks) = (new SnapshotReader(schema), new SnapshotBlocks(source, schema.SectionNames));
        var (next, current) = (new SnapshotBlock(), new SnapshotBlock());
        var index = blocks.ReadHeader(current);
        blocks.Read(current, next);
        while (!next.IsLast)
        {
            (current, next) = (next, current);

            // The source may block until more of it has arrived, so it is read on this thread, and not on one of the pool.
            var decoding = Task.Run(() => reader.Take(current));
            try
            {
                blocks.Read(current, next);
            }
            finally
            {
                // If both fail, this error wins, because it is earlier in the snapshot.
                decoding.GetAwaiter().GetResult();
            }
        }

        reader.Take(next);
        return reader.Build(index, next.Offset + next.End);
    }

    private void Take(SnapshotBlock block)
    {
        for (var at = 0; at < block.End;)
        {
            var (table, length) = (block.TableAt(at), block.LengthAt(at));
            try
            {
                _loaders[table].Read(block.Bytes.AsSpan(at, SnapshotFormat.RecordHeaderSize + length));
            }
            catch (Exception e) when (e is JsonException or ArgumentException or InvalidOperationException or FormatException)
            {
                throw new SnapshotDamagedException(
                    block.Offset + at, $"cannot parse a record of {_schema.SectionNames[table]}: {e.Message}");
            }

            at += SnapshotFormat.RecordHeaderSize + length;
        }
    }

    private TableSet Build(ulong index, long end)
    {
        try
        {
            var (tables, hashed) = (_schema.Empty.Copy(index, 0), _schema.Empty.Copy(0, 0));
            foreach (var section in _schema.Sections)
            {
                _loaders[section.Id].Finish(tables, hashed);
            }

            tables.RowDigest = _schema.DigestRows(hashed, tables, new RowSum());
            return tables;
        }
        catch (ArgumentException e)
        {
            throw new SnapshotDamagedException(end, $"the records are out of order: {e.Message}");
        }
    }
}
