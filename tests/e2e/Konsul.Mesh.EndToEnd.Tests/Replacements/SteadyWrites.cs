using System.Collections.Concurrent;
using System.Diagnostics;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.EndToEnd.Tests.Soak;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>A datacenter's writes never stop for longer than an election, and every acknowledged one is kept.</summary>
internal sealed class SteadyWrites(ReplacedMesh mesh, string datacenter) : Invariant(TimeSpan.FromMilliseconds(100))
{
    /// <summary>The longest election timeout, and a second for the election itself.</summary>
    private static readonly TimeSpan Election = TimeSpan.FromSeconds(3);

    private readonly ConcurrentQueue<string> _acknowledged = new();
    private readonly Lock _lock = new();
    private long _lastSuccess = Stopwatch.GetTimestamp();
    private TimeSpan _longestPause;
    private int _writes;

    public override string Summary => $"the longest pause of writes in {datacenter} was {_longestPause.TotalSeconds:0.0} s";

    /// <summary>Does not wait for the write, so that one to a server that is cut off is not taken for a pause of the cluster.</summary>
    protected override Task CheckAsync()
    {
        _ = WriteAsync($"steady/{++_writes}");
        return Task.CompletedTask;
    }

    protected override async Task SettleAsync()
    {
        var (acknowledged, stored) = (_acknowledged.ToList(), new HashSet<string>());
        await Deployment.UntilAsync("the writes can be read", async () =>
        {
            var keys = await mesh.CallAsync(datacenter, HttpMethod.Get, "/v1/kv/steady/?keys&consistent");
            stored = [.. keys!.AsArray().Select(key => (string)key!)];
        });
        acknowledged.Except(stored).ToList().ForEach(key => Report($"the acknowledged write {key} is missing in {datacenter}"));
    }

    private async Task WriteAsync(string key)
    {
        try
        {
            await mesh.CallAsync(datacenter, HttpMethod.Put, $"/v1/kv/{key}");
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException or ObjectDisposedException)
        {
            return;
        }

        _acknowledged.Enqueue(key);
        lock (_lock)
        {
            var pause = Stopwatch.GetElapsedTime(_lastSuccess);
            (_lastSuccess, _longestPause) = (Stopwatch.GetTimestamp(), pause > _longestPause ? pause : _longestPause);
            if (pause > Election)
            {
                Report($"{datacenter} took no write for {pause.TotalSeconds:0.0} s");
            }
        }
    }
}
