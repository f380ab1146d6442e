using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>Bidirectional gRPC streams that stay open for the whole sample. One message and its echo count as a request.</summary>
/// <param name="Streams">Per connection.</param>
internal sealed record GrpcStreamWorkload(string Name, int Connections, int Streams) : Workload(Name)
{
    public override async Task<WorkloadResult> RunAsync(
        ProxyPair pair, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(duration + TimeSpan.FromSeconds(20));
        var started = time.GetTimestamp();
        var latencies = await Task.WhenAll(Enumerable.Range(0, Connections).Select(async _ =>
        {
            using var client = GrpcCall.CreateClient();
            return (await Task.WhenAll(Enumerable.Range(0, Streams).Select(_ => StreamAsync(client)))).SelectMany(l => l);
        }));
        return WorkloadResult.Of([.. latencies.SelectMany(l => l)], duration);

        async Task<List<double>> StreamAsync(HttpClient client)
        {
            List<double> took = [];
            using var call = await GrpcCall.StartAsync(client, pair.Address(GrpcApp.StreamPath), deadline.Token);
            for (var now = time.GetTimestamp(); time.GetElapsedTime(started, now) < duration; now = time.GetTimestamp())
            {
                await call.SendAsync(deadline.Token);
                await call.ReceiveAsync(deadline.Token);
                took.Add(time.GetElapsedTime(now).TotalMicroseconds);
            }

            await call.FinishAsync(deadline.Token);
            return took;
        }
    }
}
