using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Text.Json;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging.Abstractions;
using Http = Konsul.Mesh.Bench.Pairs.Http;

namespace Konsul.Mesh.Bench.Traffic;

/// <summary>Simulated sidecars, one for each service, that send traffic reports to a single server without ACLs.</summary>
internal sealed class TrafficFeeder(Uri api, GrpcChannel channel, TimeProvider time) : IDisposable
{
    private const int Concurrency = 32;

    private readonly ConcurrentDictionary<string, Reporter> _reporters = [];

    /// <param name="api">Ends in <c>/v1/</c>.</param>
    /// <param name="grpc">HOST:PORT.</param>
    public static async Task<TrafficFeeder> ConnectAsync(Uri api, string grpc, TimeProvider time, CancellationToken cancel)
    {
        var roots = RootsFile.Parse(await Http.Client.GetStringAsync(new Uri(api, "connect/ca/roots?pem=true"), cancel));
        var handler = new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true };
        handler.SslOptions.RemoteCertificateValidationCallback = new ServerTrust(roots, null, time, NullLogger.Instance).Validate;
        var options = new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true };
        return new TrafficFeeder(api, GrpcChannel.ForAddress($"https://{grpc}", options), time);
    }

    /// <summary>Registers an instance and a sidecar for each service.</summary>
    public Task RegisterAsync(IEnumerable<string> services, CancellationToken cancel) => ForEachAsync(services, async service =>
    {
        var proxy = new { DestinationServiceName = service, LocalServicePort = 8080 };
        await PutAsync(service, new { Service = service, Port = 8080 }, cancel);
        await PutAsync(service, new { Kind = "connect-proxy", Service = SidecarOf(service), Port = 21_000, Proxy = proxy }, cancel);
        _reporters[service] = new Reporter();
    }, cancel);

    /// <summary>Sends one report for each registered service given, and waits until the server has stored them all.</summary>
    /// <param name="intervals">Oldest first; their runs and sequence numbers are filled in.</param>
    public Task ReportAsync(IEnumerable<string> services, Func<string, IEnumerable<TrafficInterval>> intervals, CancellationToken cancel) =>
        ForEachAsync(services, async service =>
        {
            var reporter = _reporters[service];
            var status = new ProxyStatus { Version = "simulated", SentAtMs = time.GetUtcNow().ToUnixTimeMilliseconds() };
            var report = new ProxyReport { Status = status, Intervals = { intervals(service) } };
            foreach (var interval in report.Intervals)
                (interval.Run, interval.Sequence) = (reporter.Run, ++reporter.Sequence);
            if (reporter.Call is null)
            {
                report.Node = new ProxyNode { Node = service, ProxyId = SidecarOf(service) };
                reporter.Call = new Wire.V1.Traffic.TrafficClient(channel).Report(cancellationToken: cancel);
            }

            try
            {
                await reporter.Call.RequestStream.WriteAsync(report, cancel);
                var controls = reporter.Call.ResponseStream;
                while (await controls.MoveNext(cancel))
                {
                    if (controls.Current.Acknowledged == reporter.Sequence)
                        return;
                }

                throw new BenchException($"the server ended the report stream of {service}");
            }
            catch (RpcException e)
            {
                cancel.ThrowIfCancellationRequested();
                throw new BenchException($"the report of {service} failed: {e.Status.Detail}");
            }
        }, cancel);

    public void Dispose() => channel.Dispose();

    private static string SidecarOf(string service) => $"{service}-sidecar-proxy";

    private static Task ForEachAsync(IEnumerable<string> services, Func<string, ValueTask> work, CancellationToken cancel) =>
        Parallel.ForEachAsync(
            services, new ParallelOptions { MaxDegreeOfParallelism = Concurrency, CancellationToken = cancel }, (s, _) => work(s));

    private async Task PutAsync(string node, object service, CancellationToken cancel)
    {
        var body = new { Node = node, Address = "127.0.0.1", Service = service };
        using var response = await Http.Client.PutAsJsonAsync(
            new Uri(api, "catalog/register"), body, JsonSerializerOptions.Default, cancel);
        if (!response.IsSuccessStatusCode)
            throw new BenchException($"registering {node} failed: {await response.Content.ReadAsStringAsync(cancel)}");
    }

    private sealed class Reporter
    {
        public ulong Run { get; } = BitConverter.ToUInt64(Guid.NewGuid().ToByteArray());

        public ulong Sequence { get; set; }

        public AsyncDuplexStreamingCall<ProxyReport, ReportControl>? Call { get; set; }
    }
}
