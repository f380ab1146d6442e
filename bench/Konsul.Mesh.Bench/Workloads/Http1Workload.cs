using System.Text;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>HTTP/1.1 requests that wrk sends in a cycle.</summary>
internal sealed record Http1Workload(string Name, int Connections, Func<IEnumerable<RawRequest>> CreateRequests) : Workload(Name)
{
    private readonly Lazy<RawRequest[]> _requests = new(() => [.. CreateRequests()]);

    public override async Task VerifyAsync(ProxyPair pair, CancellationToken cancel)
    {
        foreach (var request in _requests.Value.Where(r => r.Target.StartsWith(Body.Api.Path, StringComparison.Ordinal)))
        {
            await RequestProbe.RunAsync(pair, request, cancel);
        }
    }

    public override async Task<WorkloadResult> RunAsync(
        ProxyPair pair, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel)
    {
        var requests = _requests.Value;
        var path = Path.Combine(folder, $"{Name}.requests");
        if (!File.Exists(path))
        {
            await using var file = File.Create(path);
            foreach (var bytes in requests.Select(r => r.ToBytes()))
            {
                file.Write(Encoding.ASCII.GetBytes($"{bytes.Length}\n"));
                file.Write(bytes);
            }
        }

        var errorShare = (double)requests.Count(r => r.ExpectsError) / requests.Length;
        var address = new UriBuilder(pair.Address("/")) { Host = MeshCertificates.ServerName }.Uri;
        var result = await Wrk.ReplayAsync(address, Connections, duration, path, errorShare, cancel);
        return new WorkloadResult(result.Requests, result.RequestsPerSecond, result.P50, result.P99);
    }
}
