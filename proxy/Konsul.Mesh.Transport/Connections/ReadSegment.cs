using System.Buffers;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>A block of received bytes in the chain of a <see cref="PrefetchPipeReader"/>.</summary>
internal sealed class ReadSegment : ReadOnlySequenceSegment<byte>
{
    private IMemoryOwner<byte>? _owner;
    private Memory<byte> _block;

    public int Filled { get; private set; }

    public Memory<byte> Free => _block[Filled..];

    public ReadSegment? Following => (ReadSegment?)Next;

    /// <summary>When it is new, or was released as the last of its chain.</summary>
    public void Use(IMemoryOwner<byte> owner) => (_owner, _block, Filled, RunningIndex) = (owner, owner.Memory, 0, 0);

    /// <summary>While it is empty.</summary>
    public void Replace(IMemoryOwner<byte> owner)
    {
        _owner!.Dispose();
        (_owner, _block) = (owner, owner.Memory);
    }

    public void Grow(int bytes)
    {
        Filled += bytes;
        Memory = _block[..Filled];
    }

    /// <summary>Gives up its block, which releasing it then leaves alone.</summary>
    public IMemoryOwner<byte> TakeBlock() => Interlocked.Exchange(ref _owner, null)!;

    /// <summary>Drops bytes from its start. A receive into <see cref="Free"/> may be in flight.</summary>
    public void Skip(int bytes)
    {
        _block = _block[bytes..];
        Grow(-bytes);
    }

    public void Append(ReadSegment next)
    {
        next.RunningIndex = RunningIndex + Filled;
        Next = next;
    }

    public void Release()
    {
        _owner?.Dispose();
        (_owner, _block, Memory) = (null, default, default);
    }
}
