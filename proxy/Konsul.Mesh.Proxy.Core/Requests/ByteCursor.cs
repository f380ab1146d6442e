namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>How many of a call's bytes have been reported. Each byte is reported once, even if two threads advance it at once.</summary>
internal struct ByteCursor
{
    private long _received;
    private long _sent;

    /// <returns>The part of <paramref name="total"/> that is new.</returns>
    public ByteCounts Advance(ByteCounts total) => new(Advance(ref _received, total.Received), Advance(ref _sent, total.Sent));

    private static long Advance(ref long reported, long total)
    {
        while (Volatile.Read(ref reported) is var before && before < total)
        {
            if (Interlocked.CompareExchange(ref reported, total, before) == before)
            {
                return total - before;
            }
        }

        return 0;
    }
}
