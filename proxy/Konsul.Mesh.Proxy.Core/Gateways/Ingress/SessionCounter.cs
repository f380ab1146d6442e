using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>
/// Counts the sessions in Redis for a gauge. A scrape gets the last count and starts a new SCAN. The pause after a scan is 100 times its
/// duration, which limits the load on a large database.
/// </summary>
internal sealed class SessionCounter : IDisposable
{
    private const int PauseFactor = 100;
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(30);

    private readonly CancellationTokenSource _stop = new();
    private readonly IDisposable _gauge;
    private Task _scan = Task.CompletedTask;
    private long _count = -1;

    public SessionCounter(RedisLink redis, SessionMetrics metrics, TimeProvider time) => _gauge = metrics.ObserveActive(() =>
    {
        _scan = _scan.IsCompleted ? ScanAsync(redis, time, _stop.Token) : _scan;
        return Volatile.Read(ref _count) is >= 0 and var count ? count : null;
    });

    public void Dispose()
    {
        _gauge.Dispose();
        _stop.Cancel();
        _stop.Dispose();
    }

    private async Task ScanAsync(RedisLink redis, TimeProvider time, CancellationToken cancellation)
    {
        var (started, count) = (time.GetTimestamp(), 0L);
        var scan = redis.ScanAsync(GatewaySessions.Kind, "", Count, cancellation);
        await scan.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _count, scan.IsCompletedSuccessfully ? count : -1);
        var pause = scan.IsCompletedSuccessfully ? time.GetElapsedTime(started) * PauseFactor : TimeSpan.Zero;
        await Task.Delay(pause < MaxPause ? pause : MaxPause, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Task Count(StackExchange.Redis.RedisKey key)
        {
            count++;
            return Task.CompletedTask;
        }
    }
}
