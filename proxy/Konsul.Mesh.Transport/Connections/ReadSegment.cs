using System.Buffers;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>A block of received bytes in the chain of a <see cref="PrefetchPipeReader"/>.</summary>
internal sealed class ReadSegment(IMemoryOwner<byte> owner) : ReadOnlySequenceSegment<byte>
{
    private readonly Memory<byte> _block = owner.Memory;

    public int Filled { get; private set; }

    public Memory<byte> Free => _block[Filled..];

    public ReadSegment? Following => (ReadSegment?)Next;

    public void Grow(int bytes)
    {
        Filled += bytes;
        Memory = _block[..Filled];
    }

    public void Append(ReadSegment next)
    {
        next.RunningIndex = RunningIndex + Filled;
        Next = next;
    }

    public void Release() => owner.Dispose();
}
