using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Snapshots;

namespace Konsul.Mesh.Raft.Host.Cluster.Snapshots;

/// <summary>Reads a snapshot's content from an offset. Owns the reader.</summary>
internal sealed class ContentStream(SnapshotReader reader, long offset) : SequentialStream
{
    private long _at = offset;

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        var read = buffer.IsEmpty ? 0 : reader.Read(_at, buffer);
        _at += read;
        return read;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            reader.Dispose();
        }

        base.Dispose(disposing);
    }
}
