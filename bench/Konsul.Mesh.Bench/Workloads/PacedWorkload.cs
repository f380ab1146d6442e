using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>GETs at a low fixed rate. Each wakes the proxies from their sleep, and their timers count towards its cost.</summary>
internal sealed record PacedWorkload(string Name, int PerSecond) : Workload(Name)
{
    /// <summary>Few, because each sample opens them anew.</summary>
    private const int Connections = 4;

    private readonly RawRequest _request = ClientTemplate.Curl.Create(0, WorkloadCatalog.Target);

    public override Task VerifyAsync(ProxyPair pair, CancellationToken cancel) => RequestProbe.RunAsync(pair, _request, cancel);

    public override async Task<WorkloadResult> RunAsync(
        ProxyPair pair, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel)
    {
        var until = Task.Delay(duration, time, cancel);
        var answered = await PacedLoad.RunAsync(pair.Address("/"), _request.ToBytes(), Connections, PerSecond, until, time);
        cancel.ThrowIfCancellationRequested();

        // Each connection begins with a request that is not timed.
        var requests = answered.Count + Connections;
        var rate = requests / duration.TotalSeconds;
        return new WorkloadResult(requests, rate, P50: 1000 * answered.Percentile(50), P99: 1000 * answered.Percentile(99));
    }
}
