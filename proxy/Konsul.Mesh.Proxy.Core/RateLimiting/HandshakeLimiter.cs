using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>Limits the concurrency and rate of TLS handshakes. Excess handshakes wait in arrival order.</summary>
internal sealed class HandshakeLimiter(ProxyEngineOptions options, TimeProvider time) : IDisposable
{
    private readonly SemaphoreSlim _permits = new(options.MaxConcurrentHandshakes);

    /// <summary>Serializes waiters, so that a canceled handshake uses no token.</summary>
    private readonly SemaphoreSlim _queue = new(1);
    private readonly Budget _budget = new(options.MaxHandshakesPerSecond, options.MaxHandshakesPerSecond);
    private readonly long _began = time.GetTimestamp();
    private Gcra _rate;

    /// <summary>Waits for the client's first byte, then for a permit. Dispose the result to release it.</summary>
    public async ValueTask<Permit> AcquireAsync(Stream client, CancellationToken limit)
    {
        // A silent client waits here without holding a permit.
        _ = await client.ReadAsync(Memory<byte>.Empty, limit);
        await _queue.WaitAsync(limit);
        try
        {
            while (_rate.Take(_budget, 1, time.GetElapsedTime(_began).TotalSeconds) is > 0 and var wait)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(Math.Ceiling(wait * 1000)), time, limit);
            }

            await _permits.WaitAsync(limit);
            return new Permit(_permits);
        }
        finally
        {
            _queue.Release();
        }
    }

    public void Dispose()
    {
        _permits.Dispose();
        _queue.Dispose();
    }

    internal readonly struct Permit(SemaphoreSlim places) : IDisposable
    {
        public void Dispose() => places.Release();
    }
}
