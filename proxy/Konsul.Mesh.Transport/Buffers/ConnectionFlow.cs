using Konsul.Mesh.Net;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Connections that are alike, such as those of one client. It decides which of them may overtake a queue. Thread-safe.</summary>
/// <remarks>
/// A new connection does not say how much it will transfer, so it has two ways to get ahead of a burst of transfers:
/// <list type="number">
/// <item>
/// Each flow has two slots, and a connection keeps its slot until its first request ends. One that ends quickly earns the flow another,
/// and a slow one takes it back to two. A flow of small calls thus keeps its pace beside a flow of transfers.
/// </item>
/// <item>A few connections per second may overtake as they arrive. That serves a lone call that follows a burst of its own flow.</item>
/// </list>
/// </remarks>
public sealed class ConnectionFlow(BufferBudget budget, TimeProvider time)
{
    internal const int MinSlots = 2;
    internal const int MaxSlots = 32;
    internal const int ArrivalsPerSecond = 4;
    internal static readonly TimeSpan QuickExchange = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly TokenBucket _arrivals = TokenBucket.ForRate(ArrivalsPerSecond, time);
    private int _slots = MinSlots;
    private int _taken;

    /// <summary>Whether none of its slots is taken.</summary>
    public bool IsIdle => Volatile.Read(ref _taken) == 0;

    /// <param name="isLight">Whether serving it takes little memory at first, because its request will queue by itself.</param>
    /// <param name="reserved">Bytes that are promised to other connections, and that the budget does not know of.</param>
    /// <returns>To be disposed when the connection or its first request ends; null if there is no slot or no memory.</returns>
    public IDisposable? TryTakeSlot(bool isLight, long reserved = 0)
    {
        lock (_lock)
        {
            if (_taken >= _slots || !HasMemory(isLight, reserved))
            {
                return null;
            }

            _taken++;
            return new Slot(this, time.GetTimestamp());
        }
    }

    /// <summary>Whether a connection that has just arrived may overtake without a slot.</summary>
    /// <inheritdoc cref="TryTakeSlot" path="/param"/>
    public bool TryOvertakeOnArrival(bool isLight, long reserved = 0) => HasMemory(isLight, reserved) && _arrivals.TryTake();

    private bool HasMemory(bool isLight, long reserved)
    {
        var shortage = isLight ? budget.Excess : budget.Held - budget.Size;
        return shortage + budget.Expected + reserved < 0;
    }

    private void Return(long takenAt)
    {
        lock (_lock)
        {
            _taken--;
            _slots = time.GetElapsedTime(takenAt) < QuickExchange ? Math.Min(_slots + 1, MaxSlots) : MinSlots;
        }
    }

    private sealed class Slot(ConnectionFlow flow, long takenAt) : IDisposable
    {
        private int _isReturned;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isReturned, 1) == 0)
            {
                flow.Return(takenAt);
            }
        }
    }
}
