using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Delays new requests and connections while the buffer budget has no room for them.</summary>
/// <remarks>
/// They wait in order of arrival, and fill only a part of the budget. The rest is for those that overtake the queue. A request does not say
/// how large its response will be, so its flow decides. Any flow may have two requests in progress while the budget lasts, and so cannot be
/// starved by another. One whose responses have been small may have more, until the budget is overdrawn.
/// </remarks>
public sealed class AdmissionQueue(BufferBudget budget)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>Limits the queue's length, so that the heads of waiting requests cannot use up the budget.</summary>
    private const int BudgetPerWaiter = 8 * 1024;

    /// <summary>The length of the queue while the budget is exceeded.</summary>
    private const int MinCapacity = 256;

    /// <summary>With more memory for each request in progress, a spent budget has another cause.</summary>
    private const int MemoryPerRequest = 128 * 1024;

    private const int RequestsPerFlow = 2;
    private const int RequestsPerSmallFlow = 32;

    private readonly LinkedList<Waiter> _waiters = [];
    private TimeSpan _now;
    private int _active;
    private long _rejected;

    public int Count => _waiters.Count;

    /// <summary>The requests that found no room, or waited until their timeout.</summary>
    public long Rejected => Volatile.Read(ref _rejected);

    /// <summary>Whether nothing waits, and a newcomer would not have to either.</summary>
    public bool IsOpen => Count == 0 && HasRoom;

    private long Capacity => budget.Held > budget.Size ? MinCapacity : budget.Size / BudgetPerWaiter;

    private bool HasRoom => budget.HasRoomFor(budget.Expected) && !HasTooManyRequests;

    /// <summary>Idle requests, such as event streams, hold no buffers, but enough of them would end the process.</summary>
    private bool HasTooManyRequests => budget.IsSpent && Volatile.Read(ref _active) > budget.MemoryLimit / MemoryPerRequest;

    /// <summary>Waits for room. The caller continues on its event loop.</summary>
    /// <param name="holdsData">
    /// Set for an upload. Its data is already arriving and only forwarding frees it, so it is admitted or rejected at once.
    /// </param>
    /// <param name="cancellation">Ends the wait with false.</param>
    /// <returns>Whether it was admitted. If so, <see cref="Leave"/> must follow.</returns>
    public ValueTask<bool> EnterAsync(bool holdsData, CancellationToken cancellation) => EnterAsync(flow: null, holdsData, cancellation);

    /// <inheritdoc cref="EnterAsync(bool, CancellationToken)"/>
    public ValueTask<bool> EnterAsync(RequestFlow? flow, bool holdsData, CancellationToken cancellation)
    {
        if (!budget.IsLimited)
        {
            return new ValueTask<bool>(true);
        }

        if (holdsData ? !budget.IsOverdrawn : IsOpen || MayOvertake(flow))
        {
            Admit(flow, 1);
            return new ValueTask<bool>(true);
        }

        if (holdsData || Count >= Capacity)
        {
            Interlocked.Increment(ref _rejected);
            return new ValueTask<bool>(false);
        }

        return WaitAsync(flow, cancellation);
    }

    /// <summary>Waits for a connection's turn. It takes no room, because its socket is counted instead.</summary>
    /// <returns>False if the queue is full, or the wait has timed out or was canceled.</returns>
    public async ValueTask<bool> PassAsync(CancellationToken cancellation)
    {
        if (!budget.IsLimited || IsOpen)
        {
            return true;
        }

        var isAdmitted = Count < Capacity && await WaitAsync(flow: null, cancellation);
        if (isAdmitted)
        {
            Leave();
        }

        return isAdmitted;
    }

    /// <param name="flow">The one that it entered with.</param>
    public void Leave(RequestFlow? flow = null)
    {
        if (!budget.IsLimited)
        {
            return;
        }

        Admit(flow, -1);
        if (Count > 0)
        {
            AdmitInOrder();
        }
    }

    /// <summary>Admits the waiters that fit, and rejects those that have timed out.</summary>
    /// <returns>How long the first remaining one has waited.</returns>
    public TimeSpan Advance(TimeSpan elapsed)
    {
        lock (_waiters)
        {
            _now += elapsed;
            for (var node = _waiters.First; node is not null;)
            {
                (var current, node) = (node, node.Next);
                if (MayOvertake(current.Value.Flow))
                {
                    EndWait(current, isAdmitted: true);
                }
            }

            return AdmitInOrder();
        }
    }

    private bool MayOvertake(RequestFlow? flow) => flow switch
    {
        null => false,
        { IsSmall: true } => flow.Active < RequestsPerSmallFlow && budget.Excess + budget.Expected < 0,
        _ => flow.Active < RequestsPerFlow && budget.Used + budget.Expected < budget.Size && !HasTooManyRequests,
    };

    private void Admit(RequestFlow? flow, int requests)
    {
        budget.AddStarting(requests);
        Interlocked.Add(ref _active, requests);
        flow?.Add(requests);
    }

    private TimeSpan AdmitInOrder()
    {
        lock (_waiters)
        {
            while (_waiters.First is { } first)
            {
                var (fits, waited) = (HasRoom, _now - first.Value.Since);
                if (!fits && waited < Timeout)
                {
                    return waited;
                }

                EndWait(first, isAdmitted: fits);
            }

            return TimeSpan.Zero;
        }
    }

    private void EndWait(LinkedListNode<Waiter> node, bool isAdmitted)
    {
        Admit(node.Value.Flow, isAdmitted ? 1 : 0);
        Interlocked.Add(ref _rejected, isAdmitted ? 0 : 1);
        _waiters.Remove(node);
        node.Value.SetResult(isAdmitted);
    }

    private async ValueTask<bool> WaitAsync(RequestFlow? flow, CancellationToken cancellation)
    {
        var loop = EventLoop.Current;
        LinkedListNode<Waiter> node;
        lock (_waiters)
        {
            node = _waiters.AddLast(new Waiter(_now, flow));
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

    private sealed class Waiter(TimeSpan since, RequestFlow? flow)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public TimeSpan Since => since;

        public RequestFlow? Flow => flow;
    }
}
