using System.Text.Json;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Tables;

/// <summary>
/// Reads and verifies a whole snapshot before anything is published. One block is decoded while the next is read and verified in parallel;
/// the result is deterministic.
/// </summary>
internal sealed class SnapshotReader
{
    private readonly StateSchema _schema;
    private readonly StateMemory _memory;
    private readonly Dictionary<int, Section> _sections;

    /// <summary>Null once the rows have not fitted. The rest is then only measured, so that the error can give the whole size.</summary>
    private Dictionary<int, Section.Loader>? _loaders;
    private long _size;

    private SnapshotReader(StateSchema schema, StateMemory memory)
    {
        (_schema, _memory) = (schema, memory);
        _sections = schema.Sections.ToDictionary(s => (int)s.Id);
        _loaders = schema.Sections.ToDictionary(s => (int)s.Id, s => s.Open());
    }

    /// <returns>With its row digest and usage.</returns>
    /// <exception cref="SnapshotDamagedException">Names the offset.</exception>
    /// <exception cref="StateTooLargeException">The rows do not fit.</exception>
    public static TableSet Read(StateSchema schema, Stream source, StateMemory memory)
    {
        var (reader, blocks) = (new SnapshotReader(schema, memory), new SnapshotBlocks(source, schema.SectionNames));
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
            var record = block.Bytes.AsSpan(at, SnapshotFormat.RecordHeaderSize + length);
            var row = record[SnapshotFormat.RecordHeaderSize..];
            _size += _sections[table].Measure(row);
            try
            {
                _loaders?[table].Read(record, new RowDecoder(row, _memory, _size));
            }
            catch (Exception e) when (e is JsonException or ArgumentException or InvalidOperationException or FormatException)
            {
                throw new SnapshotDamagedException(
                    block.Offset + at, $"cannot parse a record of {_schema.SectionNames[table]}: {e.Message}");
            }

            at += SnapshotFormat.RecordHeaderSize + length;
        }

        if (_loaders is not null && !_memory.Fits(_size))
        {
            _loaders = null;
        }
    }

    private TableSet Build(ulong index, long end)
    {
        var loaders = _loaders ?? throw new StateTooLargeException(_size);
        try
        {
            var (tables, hashed) = (_schema.Empty.Copy(index, 0), _schema.Empty.Copy(0, 0));
            foreach (var section in _schema.Sections)
            {
                loaders[section.Id].Finish(tables, hashed);
                loaders.Remove(section.Id);
            }

            _schema.Summarize(hashed, tables, new RowSum());
            return tables;
        }
        catch (OutOfMemoryException)
        {
            // The rows have fitted, but not the maps that are derived from them.
            throw new StateTooLargeException(_size);
        }
        catch (ArgumentException e)
        {
            throw new SnapshotDamagedException(end, $"the records are out of order: {e.Message}");
        }
    }
}
