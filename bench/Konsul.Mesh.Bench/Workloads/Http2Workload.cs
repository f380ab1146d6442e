using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Cluster;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>HTTP/2 requests from h2load: unary calls to a gRPC pair, otherwise GETs.</summary>
/// <param name="Streams">Per connection.</param>
internal sealed record Http2Workload(string Name, int Connections, int Streams) : Workload(Name)
{
    public override Task VerifyAsync(ProxyPair pair, CancellationToken cancel) =>
        Topology == Topology.Grpc ? GrpcCall.VerifyUnaryAsync(pair, cancel) : Task.CompletedTask;

    public override async Task<WorkloadResult> RunAsync(
        ProxyPair pair, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel)
    {
        var isGrpc = Topology == Topology.Grpc;
        var headers = isGrpc ? AppData.GrpcHeaders() : ["accept: */*", .. AppData.Headers(0).Take(9)];
        List<string> arguments = ["-H", $":authority: {MeshCertificates.ServerName}", .. headers.SelectMany(h => new[] { "-H", h })];
        if (isGrpc)
        {
            var message = Path.Combine(folder, "message.grpc");
            await File.WriteAllBytesAsync(message, AppData.GrpcMessage, cancel);
            arguments.AddRange(["-d", message]);
        }

        arguments.Add(pair.Address(isGrpc ? GrpcApp.UnaryPath : WorkloadCatalog.Target).AbsoluteUri);
        var latencies = await H2Load.MeasureAsync(arguments, Connections, Streams, duration, Path.Combine(folder, "h2load.log"), cancel);
        return WorkloadResult.Of(latencies, duration);
    }
}
