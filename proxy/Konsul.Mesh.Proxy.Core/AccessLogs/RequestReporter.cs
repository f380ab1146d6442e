using System.Text.Json;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Prometheus;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>Records the metrics and the access log line of each completed request, whichever lane it took.</summary>
internal sealed class RequestReporter
{
    private readonly AccessLog _accessLog;
    private readonly Counter.Child[] _lanes;
    private readonly Counter.Child[] _fallbacks;

    public RequestReporter(AccessLog accessLog, MeshMetrics metrics)
    {
        _accessLog = accessLog;
        _lanes = [.. Enum.GetNames<Lane>().Select(lane => metrics.Lanes.Requests(lane.ToLowerInvariant()))];
        _fallbacks =
            [.. Enum.GetNames<FallbackReason>().Select(JsonNamingPolicy.SnakeCaseLower.ConvertName).Select(metrics.Lanes.Fallbacks)];

        // Queries written for 0.1.0 may need this series.
        metrics.Lanes.Requests("direct");
    }

    public bool IsLogging => _accessLog.IsOn;

    public void Record(in CompletedRequest ended)
    {
        _accessLog.Write(ended);
        (ended.Cluster?.Traffic ?? ended.Request.Connection.Traffic)?.Http(isGrpc: ended.GrpcStatus is not null)
            .Record(ended.Status, ended.Flag, ended.Duration, ended.BytesReceived, ended.BytesSent, ended.GrpcStatus);
        _lanes[(int)ended.Lane].Inc();
    }

    public void RecordFallback(FallbackReason reason) => _fallbacks[(int)reason].Inc();
}
