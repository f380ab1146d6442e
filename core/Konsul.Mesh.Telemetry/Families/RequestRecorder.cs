using System.Collections.Concurrent;
using System.Globalization;
using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Counts the requests between two services. Any thread; no allocation once an outcome was seen.</summary>
public sealed class RequestRecorder
{
    private readonly SeriesLease _lease = new();
    private readonly RequestMetrics _metrics;
    private readonly TrafficLabels _labels;
    private readonly Histogram.Child _requestSize;
    private readonly Histogram.Child _responseSize;
    private readonly Counter.Child _received;
    private readonly Counter.Child _sent;

    // Keyed by status, gRPC status and flag packed together: a few entries in practice, bounded by the ranges below.
    private readonly ConcurrentDictionary<int, (Counter.Child Requests, Histogram.Child Duration)> _outcomes = new();

    internal RequestRecorder(RequestMetrics metrics, TrafficLabels labels)
    {
        _metrics = metrics;
        _labels = labels;
        string[] ends = [labels.ReporterText, labels.SourceService, labels.DestinationService];
        _requestSize = metrics.RequestSize.Lease(_lease, ends);
        _responseSize = metrics.ResponseSize.Lease(_lease, ends);
        _received = metrics.Received.Lease(_lease, ends);
        _sent = metrics.Sent.Lease(_lease, ends);
    }

    /// <summary>Call it as bytes flow, so that long streams are seen before they end.</summary>
    public void AddBytes(long received, long sent)
    {
        if (received > 0)
            _received.Inc(received);
        if (sent > 0)
            _sent.Inc(sent);
    }

    /// <param name="status">HTTP status; 0 when no response was sent. Outside 100-599 it counts as 0.</param>
    /// <param name="grpcStatus">gRPC status, null when the request was not gRPC; unknown codes count as 2 (UNKNOWN).</param>
    public void Record(
        int status, ResponseFlag flag, TimeSpan duration, long requestBytes, long responseBytes, int? grpcStatus = null)
    {
        var http = status is >= 100 and <= 599 ? status : 0;
        var grpc = grpcStatus is { } code ? (code is >= 0 and <= 16 ? code : 2) : -1;
        var key = http | ((grpc + 1) << 10) | ((int)flag << 16);
        if (!_outcomes.TryGetValue(key, out var outcome))
        {
            outcome = _outcomes.GetOrAdd(key, Resolve(http, flag, grpc));
        }

        outcome.Requests.Inc();
        outcome.Duration.Observe(duration.TotalSeconds);
        _requestSize.Observe(requestBytes);
        _responseSize.Observe(responseBytes);
    }

    private (Counter.Child Requests, Histogram.Child Duration) Resolve(int http, ResponseFlag flag, int grpc)
    {
        string[] values =
        [
            _labels.ReporterText, _labels.SourceService, _labels.SourceNamespace, _labels.SourcePrincipal,
            _labels.DestinationService, _labels.DestinationNamespace, _labels.Protocol,
            http == 0 ? "" : http.ToString(CultureInfo.InvariantCulture),
            grpc < 0 ? "" : grpc.ToString(CultureInfo.InvariantCulture),
            flag == ResponseFlag.None ? "-" : flag.ToString(),
            _labels.SecurityText, _labels.DestinationSubset, _labels.DestinationDatacenter,
        ];
        return (_metrics.Requests.Lease(_lease, values), _metrics.Duration.Lease(_lease, values));
    }
}
