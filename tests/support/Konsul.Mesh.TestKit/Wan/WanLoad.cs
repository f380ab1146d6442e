using System.Collections.Concurrent;
using System.Diagnostics;

namespace Konsul.Mesh.TestKit.Wan;

/// <summary>
/// Starts 50 requests per second, or 10 if each needs a handshake, until it is stopped. It pauses while half a second's worth of handshakes
/// or four seconds' worth of other requests is in flight, so that a slow machine can catch up.
/// </summary>
public sealed class WanLoad : IAsyncDisposable
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly PeriodicTimer _timer;
    private readonly ConcurrentQueue<(TimeSpan Sent, TimeSpan Ended, string Result)> _calls = new();
    private readonly Task _running;

    public WanLoad(WanDatacenter from, WanRoute route)
    {
        _timer = new PeriodicTimer(TimeSpan.FromMilliseconds(route == WanRoute.Database ? 100 : 20));
        _running = RunAsync(from, route, maxInFlight: route == WanRoute.Database ? 5 : 200);
    }

    /// <summary>The time since the start, which <see cref="Calls"/> uses too.</summary>
    public TimeSpan Now => _clock.Elapsed;

    /// <summary>The requests that have ended, with what <see cref="WanDatacenter.CallAsync"/> returned.</summary>
    public IReadOnlyCollection<(TimeSpan Sent, TimeSpan Ended, string Result)> Calls => _calls;

    public IEnumerable<(TimeSpan Sent, TimeSpan Ended, string Result)> Failures =>
        _calls.Where(c => c.Result.StartsWith("failed", StringComparison.Ordinal));

    /// <summary>Until the last so many requests to end were all sent from now on, and were served by instances with this prefix.</summary>
    public Task UntilServedAsync(string prefix, int count = 25)
    {
        var since = Now;
        return Eventually.TrueAsync(
            () => _calls.TakeLast(count).Count(c => c.Sent >= since && c.Result.StartsWith(prefix, StringComparison.Ordinal)) == count,
            () => string.Join("; ", _calls.TakeLast(count).Select(c => c.Result).Distinct()));
    }

    /// <summary>Waits for the requests in flight.</summary>
    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _running;
    }

    private async Task RunAsync(WanDatacenter from, WanRoute route, int maxInFlight)
    {
        List<Task> calls = [];
        while (await _timer.WaitForNextTickAsync())
        {
            if (calls.Count - _calls.Count < maxInFlight)
                calls.Add(CallAsync(Now));
        }

        await Task.WhenAll(calls);

        async Task CallAsync(TimeSpan sent)
        {
            var result = await from.CallAsync(route);
            _calls.Enqueue((sent, Now, result));
        }
    }
}
