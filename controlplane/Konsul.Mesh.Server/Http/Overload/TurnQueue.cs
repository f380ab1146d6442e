using System.Net;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Http.Overload;

/// <summary>Lets new work into the thread pool a few items at a time, and shares the turns among client addresses. Thread-safe.</summary>
/// <remarks>
/// <para>
/// A turn is a work item at the back of the pool's queue. It resumes one waiter on its own thread, and ends when that waiter first has to
/// wait for something else. So a turn covers only computation: there is nothing to release, and a client that stalls holds nothing.
/// </para>
/// <para>
/// Each turn also measures the pool's queue. The number of turns at once falls by one after a turn that was late, and otherwise rises by
/// one. It thus follows the CPU time that the server really gets, which the number of cores does not tell on a shared node.
/// </para>
/// </remarks>
/// <param name="minTurns">At once, however slow the pool is, so that other work cannot stop this work altogether.</param>
/// <param name="schedule">Queues a work item. It must not run it on the calling thread.</param>
internal sealed class TurnQueue(int minTurns, TurnOrder order, Action<Action> schedule, TimeProvider time)
{
    public const int MaxTurns = 128;

    /// <summary>A turn that waits for longer than this in the pool is late.</summary>
    public static readonly TimeSpan TargetDelay = PoolDelay.Limit / 2;

    private readonly Lock _lock = new();
    private readonly RoundRobinQueue<IPAddress, TaskCompletionSource> _waiters = new(isNewestFirst: order == TurnOrder.NewestFirst);

    /// <summary>How many turns there may be at once beyond the minimum.</summary>
    private int _extraTurns;
    private int _scheduled;
    private int _running;

    /// <summary>Read without the lock, so it may be outdated.</summary>
    public int Waiting => _waiters.Count;

    /// <summary>The address with the most waiters; null if none waits.</summary>
    public IPAddress? FindBusiestClient()
    {
        lock (_lock)
            return _waiters.BusiestClient;
    }

    /// <summary>The code that awaits the result runs in the turn.</summary>
    public async Task WaitAsync(IPAddress address, CancellationToken cancellationToken)
    {
        LinkedListNode<TaskCompletionSource> waiter;
        lock (_lock)
        {
            waiter = _waiters.Add(address, new TaskCompletionSource());
            ScheduleTurns();
        }

        using (cancellationToken.Register(() => Cancel(address, waiter, cancellationToken)))
            await waiter.Value.Task;
    }

    private void Cancel(IPAddress address, LinkedListNode<TaskCompletionSource> waiter, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            var hasHadItsTurn = !_waiters.Remove(address, waiter);
            if (hasHadItsTurn)
                return;
        }

        waiter.Value.SetCanceled(cancellationToken);
    }

    private void ScheduleTurns()
    {
        while (_scheduled < Waiting && _scheduled + _running < minTurns + _extraTurns)
        {
            var scheduledAt = time.GetTimestamp();
            _scheduled++;
            schedule(() => RunTurn(scheduledAt));
        }
    }

    private void RunTurn(long scheduledAt)
    {
        TaskCompletionSource? next;
        lock (_lock)
        {
            var isLate = time.GetElapsedTime(scheduledAt) > TargetDelay;
            _scheduled--;
            _running++;
            _ = _waiters.TryDequeue(out next);

            // Without waiters the number returns to its minimum, so that the next burst does not start with the maximum.
            _extraTurns = Waiting == 0 ? 0 : Math.Clamp(_extraTurns + (isLate ? -1 : 1), 0, MaxTurns - minTurns);
        }

        next?.SetResult();
        lock (_lock)
        {
            _running--;
            ScheduleTurns();
        }
    }
}
