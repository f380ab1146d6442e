using System.Diagnostics;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Konsul.Mesh.Otlp;

/// <summary>
/// The OpenTelemetry SDK's batch processor and OTLP exporter, on their own thread. The SDK reports lost spans only to an EventSource, so
/// they are counted and logged here.
/// </summary>
public sealed class SpanExporter : ISpanExporter
{
    /// <summary>Spans that are queued or being sent. Each holds about 2 KB.</summary>
    public const int MaxPending = 2048;

    private const int FlushTimeoutMilliseconds = 2000;
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly TracingOptions _options;
    private readonly TraceMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly CollectorHandler _handler;
    private readonly TracerProvider _provider;
    private int _pending;
    private int _dropped;
    private long? _warned;

    private SpanExporter(
        ActivitySource source, TracingOptions options, string service, string instanceId, TraceMetrics metrics, TimeProvider time,
        ILogger log)
    {
        (_options, _metrics, _time, _log) = (options, metrics, time, log);
        _handler = new CollectorHandler(options);
        var otlp = new OtlpExporterOptions
        {
            Endpoint = options.Endpoint,
            Protocol = options.UsesGrpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf,
            Headers = null,
        };
        var timeout = otlp.TimeoutMilliseconds > 0 ? TimeSpan.FromMilliseconds(otlp.TimeoutMilliseconds) : Timeout.InfiniteTimeSpan;
        otlp.HttpClientFactory = () => new HttpClient(_handler) { Timeout = timeout, MaxResponseContentBufferSize = 64 * 1024 };
        _provider = Sdk.CreateTracerProviderBuilder()
            .AddSource(source.Name)
            .SetSampler(new AlwaysOnSampler())
            .SetResourceBuilder(ResourceBuilder.CreateEmpty().AddTelemetrySdk().AddAttributes(ResourceOf(options, service, instanceId)))
            .AddProcessor(new Processor(this, source, new Exporter(this, otlp)))
            .Build();
    }

    public string? Error { get; private set; }

    /// <inheritdoc cref="SpanExporterFactory"/>
    public static ISpanExporter Start(
        ActivitySource source, TracingOptions options, string service, string instanceId, TraceMetrics metrics, TimeProvider time,
        ILogger log) => new SpanExporter(source, options, service, instanceId, metrics, time, log);

    /// <summary>Waits up to 2 s for the queued spans to be sent.</summary>
    public void Dispose()
    {
        _provider.Shutdown(FlushTimeoutMilliseconds);
        _provider.Dispose();
        _handler.Dispose();
    }

    private static Dictionary<string, object> ResourceOf(TracingOptions options, string service, string instanceId)
    {
        var resource = options.ResourceAttributes.ToDictionary(a => a.Key, a => (object)a.Value);
        var (ns, name) = QualifiedName.Split(service);
        resource.TryAdd("service.name", name);
        resource.TryAdd("service.instance.id", instanceId);
        if (name != service)
        {
            resource.TryAdd("service.namespace", ns);
        }

        return resource;
    }

    private bool TryReserve()
    {
        if (Interlocked.Increment(ref _pending) <= MaxPending)
        {
            return true;
        }

        Interlocked.Decrement(ref _pending);
        Interlocked.Increment(ref _dropped);
        _metrics.Dropped.Inc();
        return false;
    }

    private void OnExported(int count, bool isSuccess)
    {
        Interlocked.Add(ref _pending, -count);
        (isSuccess ? _metrics.Exported : _metrics.Failed).Inc(count);
        Error = isSuccess ? null : _handler.Failure ?? "the collector's response was incomplete";
        var hasDropped = Interlocked.Exchange(ref _dropped, 0) > 0;
        if ((isSuccess && !hasDropped) || (_warned is { } last && _time.GetElapsedTime(last) < WarningInterval))
        {
            return;
        }

        _warned = _time.GetTimestamp();
        _log.LogWarning(
            "Cannot export spans to {Endpoint} over {Protocol}: {Reason}", _options.Endpoint, _options.UsesGrpc ? "grpc" : "http/protobuf",
            Error ?? "the queue is full; lower the sample ratio");
    }

    private sealed class Processor(SpanExporter owner, ActivitySource source, Exporter exporter)
        : BatchActivityExportProcessor(exporter, MaxPending, (int)owner._options.ExportInterval.TotalMilliseconds)
    {
        public override void OnEnd(Activity data)
        {
            // The SDK listens by name, so it also sees the spans of other engines in the process.
            if (data.Source == source && owner.TryReserve())
            {
                base.OnEnd(data);
            }
        }
    }

    private sealed class Exporter(SpanExporter owner, OtlpExporterOptions options) : OtlpTraceExporter(options)
    {
        public override ExportResult Export(in Batch<Activity> activityBatch)
        {
            var count = (int)activityBatch.Count;
            var result = base.Export(activityBatch);
            owner.OnExported(count, result == ExportResult.Success);
            return result;
        }
    }
}
