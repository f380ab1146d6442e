namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// The memory that all links of an engine may commit to stream windows beyond <see cref="MuxLimits.MaxCredit"/>. Thread-safe.
/// </summary>
/// <param name="size">Bytes.</param>
public sealed class WindowBudget(int size)
{
    private int _used;

    public int Free => size - Volatile.Read(ref _used);

    /// <param name="bytes">Negative to return them.</param>
    /// <returns>The change, which is less than <paramref name="bytes"/> if the budget runs out.</returns>
    internal int Reserve(int bytes)
    {
        while (true)
        {
            var used = Volatile.Read(ref _used);
            var granted = Math.Min(bytes, size - used);
            if (Interlocked.CompareExchange(ref _used, used + granted, used) == used)
            {
                return granted;
            }
        }
    }
}
