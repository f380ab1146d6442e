using System.Collections.Concurrent;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>Lets concurrent misses wait for one request to the origin, but not for long: its response may be an endless stream.</summary>
internal sealed class RequestCollapser(TimeProvider time)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, Lease> _leases = new();

    /// <returns>Null when another request holds the key.</returns>
    public Lease? TryAcquire(string key) => new Lease(this, key) is var lease && _leases.TryAdd(key, lease) ? lease : null;

    /// <summary>Waits for the holder of the key, and continues on the caller's event loop.</summary>
    /// <returns>False when the time ran out or the request was aborted.</returns>
    public async ValueTask<bool> WaitAsync(string key, CancellationToken aborted)
    {
        if (!_leases.TryGetValue(key, out var lease))
        {
            return true;
        }

        var loop = EventLoop.Current;
        var wait = lease.Released.WaitAsync(MaxWait, time, aborted);
        lease.AddWaiters(1);
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lease.AddWaiters(-1);
        await new LoopSwitch(loop);
        return wait.IsCompletedSuccessfully;
    }

    internal sealed class Lease(RequestCollapser owner, string key) : IDisposable
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _waiters;

        public Task Released => _released.Task;

        public bool HasWaiters => !Released.IsCompleted && Volatile.Read(ref _waiters) > 0;

        public void AddWaiters(int count) => Interlocked.Add(ref _waiters, count);

        public void Dispose()
        {
            owner._leases.TryRemove(KeyValuePair.Create(key, this));
            _released.TrySetResult();
        }
    }
}
