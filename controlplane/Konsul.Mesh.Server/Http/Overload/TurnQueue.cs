using System.Net;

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
    private readonly Dictionary<IPAddress, LinkedListNode<Client>> _clients = [];

    /// <summary>The clients that have waiters. The first has the next turn, and then moves to the end.</summary>
    private readonly LinkedList<Client> _rotation = [];

    /// <summary>How many turns there may be at once beyond the minimum.</summary>
    private int _extraTurns;
    private int _scheduled;
    private int _running;
    private volatile int _waiting;

    public int Waiting => _waiting;

    /// <summary>The address with the most waiters; null if none waits.</summary>
    public IPAddress? FindBusiestClient()
    {
        lock (_lock)
            return _rotation.MaxBy(client => client.Waiters.Count)?.Address;
    }

    /// <summary>The code that awaits the result runs in the turn.</summary>
    public async Task WaitAsync(IPAddress address, CancellationToken cancellationToken)
    {
        var waiter = new LinkedListNode<TaskCompletionSource>(new TaskCompletionSource());
        lock (_lock)
        {
            Add(address, waiter);
            ScheduleTurns();
        }

        using (cancellationToken.Register(() => Cancel(address, waiter, cancellationToken)))
            await waiter.Value.Task;
    }

    private void Add(IPAddress address, LinkedListNode<TaskCompletionSource> waiter)
    {
        if (!_clients.TryGetValue(address, out var client))
        {
            client = _clients[address] = new(new Client(address));
            Insert(_rotation, client);
        }

        Insert(client.Value.Waiters, waiter);
        _waiting++;
    }

    private void Insert<T>(LinkedList<T> list, LinkedListNode<T> node)
    {
        if (order == TurnOrder.NewestFirst)
            list.AddFirst(node);
        else
            list.AddLast(node);
    }

    private void Remove(LinkedListNode<Client> client, LinkedListNode<TaskCompletionSource> waiter)
    {
        client.Value.Waiters.Remove(waiter);
        _waiting--;
        if (client.Value.Waiters.Count > 0)
            return;
        _rotation.Remove(client);
        _clients.Remove(client.Value.Address);
    }

    private void Cancel(IPAddress address, LinkedListNode<TaskCompletionSource> waiter, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            var hasHadItsTurn = waiter.List is null;
            if (hasHadItsTurn)
                return;
            Remove(_clients[address], waiter);
        }

        waiter.Value.SetCanceled(cancellationToken);
    }

    private void ScheduleTurns()
    {
        while (_scheduled < _waiting && _scheduled + _running < minTurns + _extraTurns)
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
            next = TakeNext();

            // Without waiters the number returns to its minimum, so that the next burst does not start with the maximum.
            _extraTurns = _waiting == 0 ? 0 : Math.Clamp(_extraTurns + (isLate ? -1 : 1), 0, MaxTurns - minTurns);
        }

        next?.SetResult();
        lock (_lock)
        {
            _running--;
            ScheduleTurns();
        }
    }

    private TaskCompletionSource? TakeNext()
    {
        if (_rotation.First is not { } client)
            return null;
        _rotation.Remove(client);
        _rotation.AddLast(client);
        var waiter = client.Value.Waiters.First!;
        Remove(client, waiter);
        return waiter.Value;
    }

    private sealed record Client(IPAddress Address)
    {
        public LinkedList<TaskCompletionSource> Waiters { get; } = [];
    }
}
