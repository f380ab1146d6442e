using System.Globalization;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>Reads one cluster's metrics from a sidecar.</summary>
internal sealed class ClusterView(KonsulSidecar sidecar, string cluster, TimeProvider time)
{
    private readonly Uri _metrics = new($"http://127.0.0.1:{sidecar.AdminPort}/metrics");

    /// <summary>Waits until the cluster has that many instances.</summary>
    public Task HasAsync(int instances, CancellationToken cancel) => Poll.UntilAsync($"{cluster} with {instances} instances", async token =>
    {
        sidecar.Process.ThrowIfEnded();
        var line = (await Http.Client.GetStringAsync(_metrics, token)).Split('\n')
            .FirstOrDefault(l => l.StartsWith("konsul_proxy_upstream_instances{", StringComparison.Ordinal) && l.Contains($"\"{cluster}\"", StringComparison.Ordinal));
        return line is not null && line.EndsWith(string.Create(CultureInfo.InvariantCulture, $" {instances}"), StringComparison.Ordinal) ? null : line ?? "no such cluster";
    }, TimeSpan.FromSeconds(60), time, cancel, TimeSpan.FromMilliseconds(1));
}
