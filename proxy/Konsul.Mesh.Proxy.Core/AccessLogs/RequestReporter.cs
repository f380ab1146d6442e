using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Prometheus;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>Records the metrics and the access log line of each completed request, whichever lane it took.</summary>
internal sealed class RequestReporter(AccessLog accessLog, MeshMetrics metrics)
{
    private readonly Counter.Child[] _lanes = [.. Enum.GetNames<Lane>().Select(lane => metrics.Lanes.Requests(lane.ToLowerInvariant()))];

    public bool IsLogging => accessLog.IsOn;

    public void Record(in CompletedRequest ended)
    {
        accessLog.Write(ended);
        (ended.Cluster?.Traffic ?? ended.Request.Connection.Traffic)?.Http(isGrpc: ended.GrpcStatus is not null)
            .Record(ended.Status, ended.Flag, ended.Duration, ended.BytesReceived, ended.BytesSent, ended.GrpcStatus);
        _lanes[(int)ended.Lane].Inc();
    }
}
