using System.Buffers.Binary;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Files;
using Konsul.Mesh.Raft.Host.Format;

namespace Konsul.Mesh.Raft.Host.Snapshots;

/// <summary>Reads a snapshot's content from its partial file while that is being written. A read waits for the bytes to arrive.</summary>
/// <param name="file">Owned.</param>
/// <param name="length">That of the whole content.</param>
/// <param name="patience">How long a read waits for more bytes before it fails.</param>
internal sealed class IncomingContent(ILogFile file, long length, TimeSpan patience) : SequentialStream
{
    private readonly object _gate = new();
    private long _arrived;
    private long _position;
    private bool _isAbandoned;

    public override bool CanRead => true;

    /// <summary>Announces that the file has this many bytes of content. Thread-safe.</summary>
    public void Arrived(long count)
    {
        lock (_gate)
        {
            _arrived = count;
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Fails the waiting read and all later ones. Thread-safe.</summary>
    public void Abandon()
    {
        lock (_gate)
        {
            _isAbandoned = true;
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Moves from the start to the state machine's bytes; see <see cref="SnapshotFile"/>.</summary>
    public void SkipMembers()
    {
        Span<byte> size = stackalloc byte[sizeof(uint)];
        ReadExactly(size);
        _position = Math.Min(length, _position + BinaryPrimitives.ReadUInt32LittleEndian(size));
    }

    /// <exception cref="IOException">The transfer has stalled or was abandoned.</exception>
    public override int Read(Span<byte> buffer)
    {
        if (_position == length || buffer.IsEmpty)
        {
            return 0;
        }

        var size = (int)Math.Min(buffer.Length, WaitForBytes());
        var count = file.Read(FileHeader.Size + _position, buffer[..size]);
        _position += count;
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            file.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <returns>The number of unread bytes.</returns>
    private long WaitForBytes()
    {
        lock (_gate)
        {
            while (!_isAbandoned && _arrived <= _position)
            {
                var hasStalled = !Monitor.Wait(_gate, patience);
                _isAbandoned |= hasStalled;
            }

            return _isAbandoned ? throw new IOException("The snapshot transfer has stopped.") : _arrived - _position;
        }
    }
}
