using System.Buffers;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>A copy of the start of a request body for retries, up to <paramref name="limit"/> bytes. Not thread-safe.</summary>
internal sealed class ReplayBuffer(int limit, BufferBudget budget)
{
    private IMemoryOwner<byte>? _block;

    public BufferBudget Budget => budget;

    public int Count { get; private set; }

    /// <summary>Whether it has overflowed or was stopped, so that the body cannot be replayed.</summary>
    public bool IsStopped { get; private set; }

    public ReadOnlySpan<byte> Bytes => _block is null ? default : _block.Memory.Span[..Count];

    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (IsStopped || bytes.IsEmpty)
        {
            return;
        }

        if (bytes.Length > limit - Count || !budget.AllowsCopy(Count + bytes.Length))
        {
            Release();
            return;
        }

        if (_block is null || _block.Memory.Length - Count < bytes.Length)
        {
            var larger = budget.Pool.Rent(Math.Max(Count + bytes.Length, Math.Min(limit, 2 * Count)));
            Bytes.CopyTo(larger.Memory.Span);
            _block?.Dispose();
            _block = larger;
        }

        bytes.CopyTo(_block.Memory.Span[Count..]);
        Count += bytes.Length;
    }

    /// <summary>Keeps what it has for a replay in progress, and takes no more.</summary>
    public void Stop() => IsStopped = true;

    public void Release()
    {
        _block?.Dispose();
        (_block, Count, IsStopped) = (null, 0, true);
    }

    /// <summary>Empties it for another request.</summary>
    public void Restart()
    {
        Release();
        IsStopped = false;
    }
}
