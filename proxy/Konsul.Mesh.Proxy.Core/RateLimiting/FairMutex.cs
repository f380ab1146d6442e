using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>An asynchronous mutex that serves its clients in round robin order, and each client's waiters in order of arrival.</summary>
internal sealed class FairMutex<TClient>
    where TClient : notnull
{
    private readonly Lock _lock = new();
    private readonly RoundRobinQueue<TClient, TaskCompletionSource> _waiters = new();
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

            waiter = _waiters.Add(client, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        using var registration = cancellation.UnsafeRegister(_ => Cancel(client, waiter, cancellation), null);
        await waiter.Value.Task;
    }

    public void Exit()
    {
        lock (_lock)
        {
            _isHeld = _waiters.TryDequeue(out var next);
            next?.SetResult();
        }
    }

    private void Cancel(TClient client, LinkedListNode<TaskCompletionSource> waiter, CancellationToken cancellation)
    {
        lock (_lock)
        {
            if (_waiters.Remove(client, waiter))
            {
                waiter.Value.SetCanceled(cancellation);
            }
        }
    }
}
