using System.Collections.Concurrent;
using System.Diagnostics;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Otlp;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using static Konsul.Mesh.Proxy.Core.Tests.Tracing.TracingComparisonTests;

namespace Konsul.Mesh.Proxy.Core.Tests.Tracing;

public sealed class TracerTests : IDisposable
{
    private readonly MetricRegistry _registry = new(TimeProvider.System);
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly Warnings _warnings = new();
    private readonly CertFactory _certs = new();
    private readonly TraceMetrics _metrics;

    public TracerTests() => _metrics = new MeshMetrics(_registry).Traces;

    public void Dispose()
    {
        _registry.Dispose();
        _certs.Dispose();
    }

    [Theory]
    [InlineData(true, 0.01, null, 800, 1200)]
    [InlineData(true, 0.01, true, 100_000, 100_000)]
    [InlineData(true, 1, false, 0, 0)]
    [InlineData(false, 1, false, 100_000, 100_000)]
    [InlineData(false, 0, true, 0, 0)]
    public void ShouldSample_FollowsTheParentOrTheRatio(bool isParentBased, double ratio, bool? parent, int least, int most)
    {
        var options = new TracingOptions(new Uri("http://127.0.0.1")) { IsParentBased = isParentBased, Ratio = ratio };
        using var tracer = new Tracer(options, SpanExporter.Start, _metrics, _time, _warnings);

        var sampled = Enumerable.Range(0, 100_000)
            .Count(_ => tracer.ShouldSample(new(0, 0, parent), Tracer.NewIds().TraceId, isPublic: false));

        Assert.InRange(sampled, least, most);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Export_OverTls_HasTheHeadersAndResource(bool usesGrpc)
    {
        using var leaf = _certs.Leaf(_certs.Id("collector"), LeafPolicy.Default with { DnsNames = ["localhost"] });
        await using var collector = await OtlpReceiver.StartAsync(usesGrpc, leaf);
        using var tracer = Start(To(collector) with
        {
            Endpoint = usesGrpc ? collector.Endpoint : To(collector).Endpoint,
            UsesGrpc = usesGrpc,
            CaCertificates = [_certs.Root],
            Headers = To(collector).Headers.Add("authorization", "Basic a,b=="),
        });

        Record(tracer, 3);

        await Eventually.TrueAsync(() => _metrics.Exported.Value == 3, () => string.Join('\n', _warnings.Lines));
        Assert.Equal((3, "Basic a,b=="), (collector.Count, collector.Authorization));
        Assert.All(collector.Spans, span =>
            Assert.Equal(("web", "prod", "web-1"), (span["service.name"], span["service.namespace"], span["service.instance.id"])));
    }

    [Fact]
    public async Task Export_ToAStalledCollector_DropsBeyondTheQueue_AndWarnsOnceAMinute()
    {
        var release = new TaskCompletionSource();
        await using var collector = await FakeApp.StartAsync(async http =>
        {
            await release.Task;
            await http.Request.Body.CopyToAsync(Stream.Null);
            http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        });
        using var tracer = Start(new(new Uri($"http://127.0.0.1:{collector.Port}")) { ExportInterval = TimeSpan.FromMilliseconds(20) });

        Record(tracer, SpanExporter.MaxPending + 10);
        Assert.Equal(10, _metrics.Dropped.Value);
        release.SetResult();

        await Eventually.TrueAsync(() => _metrics.Failed.Value == SpanExporter.MaxPending, () => $"{_metrics.Failed.Value} failed");
        Assert.EndsWith("over http/protobuf: HTTP status 503", Assert.Single(_warnings.Lines), StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromMinutes(1));
        Record(tracer, 1);
        await Eventually.TrueAsync(() => _warnings.Lines.Count == 2, () => "there is no second warning");
    }

    [Fact]
    public async Task Trace_ThroughATerminatingGateway_IsWhole_AndFlushedAtExit()
    {
        await using var collector = await OtlpReceiver.StartAsync();
        await using var billing = await FakeApp.StartAsync(http => http.Response.WriteAsync(http.Request.Headers.TraceParent!));
        var options = Sidecar.LongTimeouts with { Tracing = To(collector) with { Ratio = 1, ExportInterval = TimeSpan.FromHours(1) } };
        string forwarded;
        await using (var gateway = await Sidecar.StartAsync(_certs, "egress", options, new Identities(_certs)))
        await using (var web = await Sidecar.StartAsync(_certs, "web", options))
        {
            await OpenAsync(gateway, billing.Port);
            using var client = Sidecar.Client(await web.AddUpstreamAsync("billing", ServiceProtocol.Http, ("g", gateway.InboundPort)));
            forwarded = await client.GetStringAsync("/");
            await Task.WhenAll(web.EndedAsync(1), gateway.EndedAsync(1));
        }

        await Eventually.TrueAsync(() => collector.Count == 3, () => $"{collector.Count} spans were flushed");
        List<string> chain = [];
        for (var id = forwarded.Split('-')[2]; id != "";)
        {
            var span = collector.Spans.Single(s => s.SpanId == id && s.TraceId == forwarded.Split('-')[1]);
            chain.Add($"{span["service.name"]} {span.Kind}");
            id = span.ParentSpanId;
        }

        Assert.Equal(["egress client", "egress server", "web client"], chain);
    }

    private static void Record(Tracer tracer, int count)
    {
        for (var i = 0; i < count; i++)
        {
            tracer.StartSpan(ActivityKind.Client, new(ActivityTraceId.CreateRandom(), default, ActivityTraceFlags.Recorded))!.Stop();
        }
    }

    private Tracer Start(TracingOptions options)
    {
        var tracer = new Tracer(options, SpanExporter.Start, _metrics, _time, _warnings);
        tracer.Start("prod/web", "web-1");
        return tracer;
    }

    private Task OpenAsync(Sidecar gateway, int port)
    {
        var cluster = new Cluster
        {
            Name = "billing.default.dc1",
            Service = "billing",
            Datacenter = "dc1",
            Sni = ServiceSni.For("billing", "default", "dc1", _certs.TrustDomain),
            Identity = _certs.Id("billing"),
            Protocol = ServiceProtocol.Http,
            ConnectTimeout = Eventually.DefaultTimeout,
            Outside = new OutsideRules(),
        };
        return gateway.MustApplyAsync(s => s with
        {
            Gateway = new() { Address = "127.0.0.1", Port = FreePorts.Next(), Outside = [cluster.Name] },
            Clusters = s.Clusters.SetItem(cluster.Name, cluster),
            Endpoints = s.Endpoints.SetItem(cluster.Name, [new("o", "127.0.0.1", port, 1)]),
            OutsideIntentions = s.OutsideIntentions.SetItem("billing", Sidecar.Policy("billing", IntentionAction.Allow)),
        });
    }

    private sealed class Identities(CertFactory certs) : IExternalServiceIdentities
    {
        public ValueTask<WorkloadIdentity> GetAsync(string service, CancellationToken cancellation) =>
            ValueTask.FromResult(certs.Identity(service));
    }

    private sealed class Warnings : ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception));
    }
}
