using System.Collections.Concurrent;
using System.Diagnostics;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>Calls api through web ten times a second, and gives up after 2 s. It also keeps long polls and event streams open.</summary>
internal sealed class ImpatientClient(HttpClient web)
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly ConcurrentQueue<(long Ended, bool HasFailed)> _calls = new();

    public int PerTick { get; set; } = 1;

    /// <summary>Whether a tenth or more of the calls have failed in each part of the last 30 s.</summary>
    public bool KeepsFailing => Enumerable.Range(0, 3).All(part =>
    {
        var calls = _calls.Where(call => (int)(Stopwatch.GetElapsedTime(call.Ended).TotalSeconds / 10) == part).ToList();
        return 10 * calls.Count(call => call.HasFailed) >= calls.Count;
    });

    public async Task RunAsync(CancellationToken stop)
    {
        List<Task> longCalls = [.. Enumerable.Range(0, 6).Select(i => RepeatAsync(i < 3 ? "/poll" : "/stream", stop))];
        using var timer = new PeriodicTimer(Tick);
        while (!stop.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            for (var i = 0; i < PerTick; i++)
                _ = RecordAsync(stop);
        }

        await Task.WhenAll(longCalls);
    }

    private async Task RecordAsync(CancellationToken stop)
    {
        var isServed = await TryCallAsync("/", Patience, stop);
        _calls.Enqueue((Stopwatch.GetTimestamp(), !isServed));
    }

    /// <summary>It is the client that ends a stream, after 12 s.</summary>
    private async Task RepeatAsync(string path, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
            await Task.WhenAll(TryCallAsync(path, TimeSpan.FromSeconds(12), stop), Task.Delay(1000, CancellationToken.None));
    }

    private async Task<bool> TryCallAsync(string path, TimeSpan patience, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(patience);
        try
        {
            using var response = await web.GetAsync(path, limit.Token);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            return false;
        }
    }
}
