using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Counts the connections between two services. Any thread.</summary>
public sealed class TcpRecorder
{
    private readonly SeriesLease _lease = new();
    private readonly TcpMetrics _metrics;
    private readonly TrafficLabels _labels;
    private readonly Counter.Child _opened;
    private readonly Counter.Child _closed;

    internal TcpRecorder(TcpMetrics metrics, TrafficLabels labels)
    {
        _metrics = metrics;
        _labels = labels;
        _opened = metrics.Opened(_lease, labels);
        _closed = metrics.Closed(_lease, labels);
        TurnLabels = TcpMetrics.TurnValues(labels);
        Turns = metrics.Turns(_lease, TurnLabels);
        Sent = metrics.Sent(_lease, labels);
        Received = metrics.Received(_lease, labels);
    }

    /// <summary>Bytes to the client; add as they flow, so that long connections are seen before they end.</summary>
    public Counter.Child Sent { get; }

    /// <summary>Bytes from the client.</summary>
    public Counter.Child Received { get; }

    /// <summary>In seconds.</summary>
    public Histogram.Child Turns { get; }

    internal string[] TurnLabels { get; }

    public void Opened() => _opened.Inc();

    public void Closed(ResponseFlag flag = ResponseFlag.None) =>
        (flag == ResponseFlag.None ? _closed : _metrics.Closed(_labels, flag)).Inc();
}
