using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Format;
using Konsul.Mesh.Raft.Host.Segments;

namespace Konsul.Mesh.Raft.Host.Storage;

/// <summary>Rebuilds the storage's state from the records of all segments.</summary>
internal sealed class StorageReplay(long memoryBytes) : IRecordSink
{
    private SegmentKey? _segment;

    public EntryTable Entries { get; } = new(memoryBytes);

    public HardState HardState { get; private set; }

    /// <summary>Null when there was none.</summary>
    public LogBase? Base { get; private set; }

    public void OnSegment(SegmentImage image)
    {
        if (_segment is null)
        {
            Entries.Reset(image.Header.Index - 1, image.Header.Term);
        }

        _segment = new SegmentKey(image.Header.Sequence, image.Header.Salt, image.Path);
    }

    public void OnRecord(SegmentImage image, in RecordHeader header, long offset, ReadOnlyMemory<byte> body)
    {
        switch (header.Type)
        {
            case RecordType.Entry:
                PutEntry(header, offset, body);
                break;
            case RecordType.HardState:
                var found = HardStateRecord.Read(header, body.Span) ?? throw Malformed(image, offset, "hard state");
                if (found.Term < HardState.Term || found.Commit < HardState.Commit
                    || (found.Term == HardState.Term && HardState.Vote != 0 && found.Vote != HardState.Vote))
                {
                    throw new LogDamagedException(image.Path, offset,
                        $"{found} follows {HardState}: the term or commit index decreased, or the vote changed.");
                }

                HardState = found;
                break;
            case RecordType.Base:
                Base = LogBase.Read(body.Span) ?? throw Malformed(image, offset, "base");
                if (header.Flags == LogRecord.Reset)
                {
                    Entries.Reset(header.Index, header.Term);
                }

                break;
        }
    }

    /// <summary>Cross-checks the replayed state and applies the last base record.</summary>
    public LogBase Finish(SegmentReplay replay)
    {
        var (oldest, newest) = (replay.Segments[0], replay.Segments[^1]);
        var found = Base ?? throw new LogDamagedException(newest.Path, FileHeader.Size, "no segment contains the log's base record.");
        if (oldest.Sequence > found.FirstSegment)
        {
            throw new LogDamagedException(
                oldest.Path, 0,
                    $"the log starts in {SegmentFile.NameOf(found.FirstSegment)}, but this is the oldest segment: files are missing.");
        }

        var (first, last, snapshot) = (Entries.FirstIndex, Entries.LastIndex, found.Current.Meta);
        if (first > found.Boundary + 1 || last < found.Boundary || found.Boundary > snapshot.Index || last < snapshot.Index)
        {
            throw new LogDamagedException(
                oldest.Path, 0,
                    $"entries {first} to {last} are inconsistent with a log that starts after {found.Boundary} and a snapshot at "
                    + $"{snapshot.Index}.");
        }

        Entries.DropThrough(found.Boundary, found.BoundaryTerm);
        if (HardState.Commit > last || HardState.Commit < snapshot.Index)
        {
            throw new LogDamagedException(
                newest.Path, FileHeader.Size, $"{HardState} is inconsistent with last index {last} and a snapshot at {snapshot.Index}.");
        }

        return found;
    }

    private void PutEntry(in RecordHeader header, long offset, ReadOnlyMemory<byte> body)
    {
        if (header.Index < Entries.FirstIndex)
        {
            // Earlier entries were deleted with older segments; the final base record determines where the log starts.
            Entries.Reset(header.Index - 1, 0);
        }

        // Copied, because a slice would keep the image of its whole segment in memory.
        Entries.Put(header.Index, new EntrySlot(header.Term, (EntryType)header.Flags, _segment!, offset, body.Length, body.ToArray()));
    }

    private static LogDamagedException Malformed(SegmentImage image, long offset, string what) =>
        new(image.Path, offset, $"malformed {what} record.");
}
