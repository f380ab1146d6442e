using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Delays new requests and connections, in order of arrival, while the buffer budget has no room for them.</summary>
public sealed class AdmissionQueue(BufferBudget budget)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>Limits the queue's length, so that the heads of waiting requests cannot use up the budget.</summary>
    private const int BudgetPerWaiter = 8 * 1024;

    /// <summary>The length of the queue while the budget is exceeded.</summary>
    private const int MinCapacity = 256;

    private readonly LinkedList<Waiter> _waiters = [];
    private TimeSpan _now;

    public int Count => _waiters.Count;

    private long Capacity => budget.Held > budget.Size ? MinCapacity : budget.Size / BudgetPerWaiter;

    private bool HasRoom => budget.HasRoomFor(budget.Expected);

    /// <summary>Waits for room. The caller continues on its event loop.</summary>
    /// <param name="holdsData">
    /// Set for an upload. Its data is already arriving and only forwarding frees it, so it is admitted or rejected at once.
    /// </param>
    /// <param name="cancellation">Ends the wait with false.</param>
    /// <returns>Whether it was admitted. If so, <see cref="Leave"/> must follow.</returns>
    public ValueTask<bool> EnterAsync(bool holdsData, CancellationToken cancellation)
    {
        if (!budget.IsLimited)
        {
            return new ValueTask<bool>(true);
        }

        if (holdsData ? !budget.IsOverdrawn : Count == 0 && HasRoom)
        {
            budget.AddStarting(1);
            return new ValueTask<bool>(true);
        }

        return holdsData || Count >= Capacity ? new ValueTask<bool>(false) : WaitAsync(cancellation);
    }

    public void Leave()
    {
        if (!budget.IsLimited)
        {
            return;
        }

        budget.AddStarting(-1);
        if (Count > 0)
        {
            Advance(TimeSpan.Zero);
        }
    }

    /// <summary>Admits the waiters that fit, and rejects those that have timed out.</summary>
    /// <returns>How long the first remaining one has waited.</returns>
    public TimeSpan Advance(TimeSpan elapsed)
    {
        lock (_waiters)
        {
            _now += elapsed;
            while (_waiters.First?.Value is { } first)
            {
                var (fits, waited) = (HasRoom, _now - first.Since);
                if (!fits && waited < Timeout)
                {
                    return waited;
                }

                budget.AddStarting(fits ? 1 : 0);
                _waiters.RemoveFirst();
                first.SetResult(fits);
            }

            return TimeSpan.Zero;
        }
    }

    private async ValueTask<bool> WaitAsync(CancellationToken cancellation)
    {
        var loop = EventLoop.Current;
        LinkedListNode<Waiter> node;
        lock (_waiters)
        {
            node = _waiters.AddLast(new Waiter(_now));
        }

        var registration = cancellation.UnsafeRegister(_ => Cancel(node), null);
        var isAdmitted = await node.Value.Task;
        registration.Unregister();
        await new LoopSwitch(loop);
        return isAdmitted;
    }

    private void Cancel(LinkedListNode<Waiter> node)
    {
        lock (_waiters)
        {
            if (node.Value.TrySetResult(false))
            {
                _waiters.Remove(node);
            }
        }
    }

    private sealed class Waiter(TimeSpan since) : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public TimeSpan Since => since;
    }
}
