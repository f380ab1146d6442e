using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Bounds the memory of all mirrored requests together, from their first byte until the mirrors have responded.</summary>
/// <remarks>
/// The copies may take only what the buffer budget has room for. They are process memory, which shrinks the budget, but they are not
/// counted as held buffers: those would make real requests wait for a mirror that does not read. Thread-safe.
/// </remarks>
internal sealed class MirrorMemory(BufferBudget budget)
{
    private long _bytes;

    /// <summary>If it succeeds, <see cref="Release"/> must follow.</summary>
    public bool TryReserve(long bytes)
    {
        if (budget.PressureWith(Interlocked.Add(ref _bytes, bytes)) < Pressure.Queue)
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    public void Release(long bytes) => Interlocked.Add(ref _bytes, -bytes);
}
