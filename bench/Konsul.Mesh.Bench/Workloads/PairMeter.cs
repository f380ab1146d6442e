using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>One proxy during a sample.</summary>
/// <param name="CpuPerRequest">Microseconds of user and kernel time.</param>
/// <param name="Bytes">Private memory (RssAnon) while the load ran.</param>
/// <param name="Paths">Null for a proxy other than Konsul Mesh.</param>
internal sealed record ProxySample(double CpuPerRequest, double Bytes, PathCounters? Paths);

/// <summary>One measurement of one pair under one load.</summary>
internal sealed record Sample(double RequestsPerSecond, double P50, double P99, ProxySample Outbound, ProxySample Inbound)
{
    public double CpuPerRequest => Outbound.CpuPerRequest + Inbound.CpuPerRequest;
}

internal static class PairMeter
{
    public static async Task<Sample> MeasureAsync(
        ProxyPair pair, Workload load, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel)
    {
        var paths = await pair.ReadPathsAsync(cancel);
        var cpu = pair.CpuOfEach();
        var running = load.RunAsync(pair, duration, folder, time, cancel);
        await Task.WhenAny(running, Task.Delay(duration * 0.8, time, cancel));
        var bytes = pair.PrivateBytes();
        var result = await running;
        var cpuAfter = pair.CpuOfEach();
        var pathsAfter = await pair.ReadPathsAsync(cancel);
        var outbound = pathsAfter?.Outbound.Since(paths!.Value.Outbound);

        // A retry that the budget refuses saves an attempt, so its request does not count.
        var requests = result.Requests - (outbound?.RefusedRetries ?? 0);
        return new Sample(
            result.RequestsPerSecond, result.P50, result.P99,
            new((cpuAfter.Outbound - cpu.Outbound) / requests, bytes.Outbound, outbound),
            new((cpuAfter.Inbound - cpu.Inbound) / requests, bytes.Inbound, pathsAfter?.Inbound.Since(paths!.Value.Inbound)));
    }
}
