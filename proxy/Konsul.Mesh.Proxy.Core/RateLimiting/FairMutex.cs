namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>An asynchronous mutex that serves its clients in round robin order, and each client's waiters in order of arrival.</summary>
internal sealed class FairMutex<TClient>
    where TClient : notnull
{
    private readonly Lock _lock = new();
    private readonly Dictionary<TClient, LinkedList<TaskCompletionSource>> _waiters = [];

    /// <summary>Each key of <see cref="_waiters"/>, once.</summary>
    private readonly Queue<TClient> _rotation = new();
    private bool _isHeld;

    /// <summary>Unless it throws, <see cref="Exit"/> must follow.</summary>
    public async ValueTask EnterAsync(TClient client, CancellationToken cancellation)
    {
        LinkedListNode<TaskCompletionSource> waiter;
        lock (_lock)
        {
            if (!_isHeld)
            {
                _isHeld = true;
                return;
            }

            if (!_waiters.TryGetValue(client, out var line))
            {
                _waiters.Add(client, line = []);
                _rotation.Enqueue(client);
            }

            waiter = line.AddLast(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        using var registration = cancellation.UnsafeRegister(_ => Cancel(waiter, cancellation), null);
        await waiter.Value.Task;
    }

    public void Exit()
    {
        lock (_lock)
        {
            while (_rotation.TryDequeue(out var client))
            {
                var line = _waiters[client];
                if (line.First is { } next)
                {
                    line.RemoveFirst();
                    _rotation.Enqueue(client);
                    next.Value.SetResult();
                    return;
                }

                _waiters.Remove(client);
            }

            _isHeld = false;
        }
    }

    private void Cancel(LinkedListNode<TaskCompletionSource> waiter, CancellationToken cancellation)
    {
        lock (_lock)
        {
            if (waiter.Value.TrySetCanceled(cancellation))
            {
                waiter.List!.Remove(waiter);
            }
        }
    }
}
