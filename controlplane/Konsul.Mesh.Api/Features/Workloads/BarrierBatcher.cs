using Konsul.Mesh.Net;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>
/// Limits the rate of read barriers, each of which is a round trip between the servers. Beyond a few per second, callers wait briefly and
/// share one. A caller's barrier always starts after its call, so its reads stay linearizable. Thread-safe.
/// </summary>
public sealed class BarrierBatcher(Func<CancellationToken, Task> barrier, TimeProvider time)
{
    public const int ImmediatePerSecond = 10;
    public static readonly TimeSpan Window = TimeSpan.FromMilliseconds(50);

    private readonly TokenBucket _immediate = TokenBucket.ForRate(ImmediatePerSecond, time);
    private readonly Lock _lock = new();
    private Task? _next;

    public Task WaitAsync(CancellationToken cancellationToken)
    {
        if (_immediate.TryTake())
            return barrier(cancellationToken);
        lock (_lock)
            return (_next ??= RunNextAsync()).WaitAsync(cancellationToken);
    }

    private async Task RunNextAsync()
    {
        // Always yields, so that the caller has set _next before it is cleared.
        await Task.Delay(Window, time).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (_lock)
            _next = null;
        await barrier(CancellationToken.None);
    }
}
