using System.Diagnostics;
using System.Runtime.InteropServices;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Tracing;

/// <summary>
/// Samples requests and starts their spans; a proxy has one only while tracing is on. It samples before the OpenTelemetry SDK is involved,
/// so that an unsampled request allocates nothing.
/// </summary>
internal sealed class Tracer(
    TracingOptions options, SpanExporterFactory startExporter, TraceMetrics metrics, TimeProvider time, ILogger log) : IDisposable
{
    /// <summary>The rightmost 56 bits of a trace ID are the random ones (W3C Trace Context Level 2).</summary>
    private const ulong RandomRange = 1UL << 56;

    private readonly ActivitySource _source = new("Konsul.Mesh.Proxy");
    private readonly ulong _threshold = RandomRange - (ulong)(options.Ratio * RandomRange);
    private readonly TokenBucket _clientTraces = TokenBucket.ForFlood(options.IngressLimit * 10, time);
    private ISpanExporter? _exporter;

    /// <summary>False before <see cref="Start"/>, and when <c>OTEL_SDK_DISABLED</c> is set.</summary>
    public bool IsEnabled => _source.HasListeners();

    public ILogger Log => log;

    public string? ExportError => _exporter?.Error;

    /// <summary>A random trace ID and span ID, neither of them zero.</summary>
    public static (UInt128 TraceId, ulong SpanId) NewIds()
    {
        Span<ulong> random = stackalloc ulong[3];
        SystemRandom.Fill(MemoryMarshal.AsBytes(random));
        return (new UInt128(Math.Max(1, random[0]), random[1]), Math.Max(1, random[2]));
    }

    /// <summary>Starts the exporter, once a snapshot has named the proxy's service. Later calls do nothing.</summary>
    public void Start(string service, string instanceId) =>
        _exporter ??= startExporter(_source, options, service, instanceId, metrics, time, log);

    /// <param name="parent">The context from the request headers.</param>
    /// <param name="traceId">The parent's, or a new one.</param>
    /// <param name="isPublic">Whether the request comes from outside the mesh.</param>
    public bool ShouldSample(in TraceContext parent, UInt128 traceId, bool isPublic)
    {
        var isSampled = (options.IsParentBased ? parent.IsSampled : null) ?? IsInRatio(traceId);
        if (!isSampled || !isPublic || parent.Source == TraceFormats.None || _clientTraces.TryTake())
        {
            return isSampled;
        }

        // The client chose its trace ID as well as its flag, so beyond the limit neither decides.
        _clientTraces.Refund();
        return IsInRatio(NewIds().TraceId);
    }

    /// <summary>The span does not become <see cref="Activity.Current"/>, which would leak to other requests on the event loop.</summary>
    public Activity? StartSpan(ActivityKind kind, in ActivityContext parent)
    {
        var current = Activity.Current;
        var span = _source.StartActivity("HTTP", kind, parent);
        Activity.Current = current;
        return span;
    }

    public IEnumerable<SettingError> FindSettingErrors() =>
        ExportError is { } reason ? [new SettingError(SettingError.Tracing, "its OTLP endpoint", reason)] : [];

    /// <summary>Flushes the queued spans.</summary>
    public void Dispose()
    {
        _exporter?.Dispose();
        _source.Dispose();
    }

    private bool IsInRatio(UInt128 traceId) => (ulong)traceId % RandomRange >= _threshold;
}
