using System.Buffers;

namespace Konsul.Mesh.Proxy.NodeAgent.Storage;

/// <summary>
/// Passes output on in segments from one small buffer. Given a stream, the JSON serializer would rent a buffer for the whole document,
/// which the pool then keeps.
/// </summary>
internal sealed class SegmentWriter(Action<ReadOnlySpan<byte>> write) : IBufferWriter<byte>
{
    private const int SegmentBytes = 16 * 1024;

    private byte[] _buffer = new byte[SegmentBytes];

    public void Advance(int count) => write(_buffer.AsSpan(0, count));

    public Memory<byte> GetMemory(int sizeHint = 0) => sizeHint > _buffer.Length ? _buffer = new byte[sizeHint] : _buffer;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
}
