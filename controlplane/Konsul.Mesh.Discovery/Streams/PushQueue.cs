namespace Konsul.Mesh.Discovery.Streams;

/// <summary>
/// Bounds how many streams compute an update at once, so that a change that concerns all of them leaves threads for consensus and
/// heartbeats. A slot is never held while writing to a proxy. Thread-safe.
/// </summary>
internal sealed class PushQueue(int concurrency)
{
    /// <summary>How many later arrivals may overtake a stream for each step of priority, so that none starves.</summary>
    internal const int Overtakes = 10_000;

    private readonly Lock _lock = new();
    private readonly PriorityQueue<TaskCompletionSource, long> _waiting = new();
    private int _free = concurrency;
    private long _arrivals;

    /// <summary>Waits for a slot and runs the work in it. A stream that has ended meanwhile gives its turn up.</summary>
    public async ValueTask<T> RunAsync<T>(PushPriority priority, Func<T> work, CancellationToken cancellation)
    {
        await EnterAsync(priority);
        try
        {
            cancellation.ThrowIfCancellationRequested();
            return work();
        }
        finally
        {
            Exit();
        }
    }

    private Task EnterAsync(PushPriority priority)
    {
        lock (_lock)
        {
            if (_free > 0)
            {
                _free--;
                return Task.CompletedTask;
            }

            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(turn, _arrivals++ + ((int)priority * Overtakes));
            return turn.Task;
        }
    }

    private void Exit()
    {
        lock (_lock)
        {
            if (_waiting.TryDequeue(out var next, out _))
                next.SetResult();
            else
                _free++;
        }
    }
}
