using System.Collections.Concurrent;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>Lets concurrent misses wait for one request to the origin, but not for long: its response may be an endless stream.</summary>
internal sealed class RequestCollapser(TimeProvider time)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, Lease> _leases = new();

    /// <returns>Null when another request holds the key.</returns>
    public IDisposable? TryAcquire(string key) => new Lease(this, key) is var lease && _leases.TryAdd(key, lease) ? lease : null;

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
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await new LoopSwitch(loop);
        return wait.IsCompletedSuccessfully;
    }

    private sealed class Lease(RequestCollapser owner, string key) : IDisposable
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Released => _released.Task;

        public void Dispose()
        {
            owner._leases.TryRemove(KeyValuePair.Create(key, this));
            _released.TrySetResult();
        }
    }
}
