using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Telemetry.Logging;

/// <summary>Ties log lines to a trace.</summary>
public static class TraceScope
{
    internal const string Field = "trace_id";

    /// <summary>Lines logged until it is disposed carry <c>trace_id</c>.</summary>
    /// <returns>Null without an ID.</returns>
    public static IDisposable? BeginTraceScope(this ILogger log, string? traceId) =>
        traceId is null ? null : log.BeginScope(new KeyValuePair<string, object?>[] { new(Field, traceId) });
}
