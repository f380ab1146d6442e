using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>A load generator's results. Latencies are in microseconds.</summary>
internal sealed record WorkloadResult(long Requests, double RequestsPerSecond, double P50, double P99)
{
    public static WorkloadResult Of(List<double> latencies, TimeSpan duration)
    {
        if (latencies.Count == 0)
        {
            throw new BenchException("no request completed");
        }

        latencies.Sort();
        var last = latencies.Count - 1;
        return new(latencies.Count, latencies.Count / duration.TotalSeconds, latencies[last / 2], latencies[(int)(0.99 * last)]);
    }
}

/// <summary>A load. Unless it is paced, each connection or stream sends its next request when it has the response to the last.</summary>
internal abstract record Workload(string Name)
{
    public Topology Topology { get; init; }

    /// <summary>Whether it gets half of the rounds at half of the duration.</summary>
    public bool IsBrief { get; init; }

    /// <summary>Whether <c>konsul-pipeline</c> runs it when <c>PAIRS</c> is not set.</summary>
    public bool IncludesPipeline { get; init; }

    /// <summary>Checks the responses to this load's requests more closely than the load generator can.</summary>
    public virtual Task VerifyAsync(ProxyPair pair, CancellationToken cancel) => Task.CompletedTask;

    /// <param name="folder">For temporary files.</param>
    /// <exception cref="BenchException">A request failed.</exception>
    public abstract Task<WorkloadResult> RunAsync(
        ProxyPair pair, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel);
}
