using System.Diagnostics;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>Starts to send the spans of a source to the collector.</summary>
public delegate ISpanExporter SpanExporterFactory(
    ActivitySource source, TracingOptions options, string service, string instanceId, TraceMetrics metrics, TimeProvider time, ILogger log);
