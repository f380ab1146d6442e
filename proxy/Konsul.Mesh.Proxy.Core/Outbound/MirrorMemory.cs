using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Bounds the memory of all mirrored requests together, from their first byte until the mirrors have responded.</summary>
/// <remarks>
/// The gauge has most of the copies already, so they count twice. They thus take at most half of the room below the first line, and a
/// mirror that does not read never gets real requests refused. Thread-safe.
/// </remarks>
internal sealed class MirrorMemory(BufferBudget budget)
{
    private long _bytes;

    /// <summary>If it succeeds, <see cref="Release"/> must follow.</summary>
    public bool TryReserve(long bytes)
    {
        if (budget.HasRoomFor(Interlocked.Add(ref _bytes, bytes)))
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    public void Release(long bytes) => Interlocked.Add(ref _bytes, -bytes);
}
