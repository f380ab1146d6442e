using System.Collections.Concurrent;
using Grpc.Core;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Tests.Reporting;

/// <summary>Records reports, asks for short intervals, taps everything and acknowledges only the first interval.</summary>
internal sealed class FakeTraffic : Traffic.TrafficBase
{
    public ConcurrentQueue<ProxyReport> Reports { get; } = new();

    public ConcurrentQueue<string?> Tokens { get; } = new();

    /// <summary>Replaces the responses: it is sent for every message.</summary>
    public ReportControl? Control { get; init; }

    public IEnumerable<TrafficInterval> Intervals => Reports.SelectMany(r => r.Intervals);

    public override async Task Report(
        IAsyncStreamReader<ProxyReport> requestStream, IServerStreamWriter<ReportControl> responseStream, ServerCallContext context)
    {
        Tokens.Enqueue(context.RequestHeaders.GetValue("x-consul-token"));
        await foreach (var report in requestStream.ReadAllAsync(context.CancellationToken))
        {
            var control = report.Node is not null
                ? new ReportControl { IntervalMs = 100, Taps = new() { Taps = { new TapRequest { Id = 9 } } } }
                : report.Intervals is [{ Sequence: 1 }] ? new ReportControl { Acknowledged = 1 }
                : null;
            control = Control ?? control;
            if (control is not null)
            {
                await responseStream.WriteAsync(control, context.CancellationToken);
            }

            Reports.Enqueue(report);
        }
    }

    public Task WaitAsync(Func<bool> condition) => Eventually.TrueAsync(condition, () => string.Join('\n', Reports));
}
