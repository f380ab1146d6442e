using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Connections, bytes and turns of TCP services: <c>konsul_mesh_tcp_*</c>.</summary>
public sealed class TcpMetrics
{
    private static readonly string[] Labels =
    [
        "reporter", "source_service", "source_namespace", "source_principal", "destination_service", "destination_namespace",
        "response_flags", "connection_security_policy", "destination_subset", "destination_datacenter",
    ];

    private static readonly string[] TurnLabels =
        ["reporter", "source_service", "source_namespace", "destination_service", "destination_namespace"];

    private readonly MetricRegistry _registry;
    private readonly HistogramFamily _turns;
    private readonly CounterFamily _opened;
    private readonly CounterFamily _closed;
    private readonly CounterFamily _sent;
    private readonly CounterFamily _received;

    internal TcpMetrics(MetricRegistry registry)
    {
        _registry = registry;
        _turns = registry.Histogram(
            "konsul.mesh.tcp.turn.duration", "s", "Time from a TCP client's last bytes to the server's next ones.",
            [0.0001, .. LatencyBuckets.Bounds], TurnLabels);
        _opened = registry.Counter("konsul.mesh.tcp.connections.opened", "{connection}", "TCP connections opened.", Labels);
        _closed = registry.Counter("konsul.mesh.tcp.connections.closed", "{connection}", "TCP connections closed.", Labels);
        _sent = registry.Counter("konsul.mesh.tcp.sent", "By", "Bytes sent to the client over TCP connections.", Labels);
        _received = registry.Counter("konsul.mesh.tcp.received", "By", "Bytes received from the client over TCP connections.", Labels);
    }

    /// <summary>Resolves the series of one pair of services. Keep the result per connection or route.</summary>
    public TcpRecorder For(TrafficLabels labels) => new(this, labels);

    /// <param name="read">Each connection whose client waits for the server, and for how long it has.</param>
    public IDisposable[] ObserveWaits(Func<IEnumerable<(TcpRecorder Connection, TimeSpan Wait)>> read)
    {
        return
        [
            _registry.ObservableGauge(
                "konsul.mesh.tcp.waiting", "{connection}", "TCP connections whose client has sent last.", TurnLabels,
                sink => Observe(sink, waits => waits.Count())),
            _registry.ObservableGauge(
                "konsul.mesh.tcp.oldest.wait", "s", "The longest that a TCP client has been waiting for the server.", TurnLabels,
                sink => Observe(sink, waits => waits.Max().TotalSeconds)),
        ];

        void Observe(ObservationSink sink, Func<IEnumerable<TimeSpan>, double> summarize)
        {
            foreach (var edge in read().GroupBy(one => one.Connection.TurnLabels, one => one.Wait, LabelValuesComparer.Instance))
                sink.Observe(summarize(edge), edge.Key);
        }
    }

    internal static string[] TurnValues(TrafficLabels labels) =>
        [labels.ReporterText, labels.SourceService, labels.SourceNamespace, labels.DestinationService, labels.DestinationNamespace];

    internal Histogram.Child Turns(SeriesLease lease, string[] values) => _turns.Lease(lease, values);

    internal Counter.Child Opened(SeriesLease lease, TrafficLabels labels) => _opened.Lease(lease, Values(labels));

    internal Counter.Child Closed(SeriesLease lease, TrafficLabels labels) => _closed.Lease(lease, Values(labels));

    internal Counter.Child Closed(TrafficLabels labels, ResponseFlag flag) => _closed.With(Values(labels, flag));

    internal Counter.Child Sent(SeriesLease lease, TrafficLabels labels) => _sent.Lease(lease, Values(labels));

    internal Counter.Child Received(SeriesLease lease, TrafficLabels labels) => _received.Lease(lease, Values(labels));

    private static string[] Values(TrafficLabels labels, ResponseFlag flag = ResponseFlag.None) =>
    [
        labels.ReporterText, labels.SourceService, labels.SourceNamespace, labels.SourcePrincipal,
        labels.DestinationService, labels.DestinationNamespace,
        flag == ResponseFlag.None ? "-" : flag.ToString(), labels.SecurityText, labels.DestinationSubset, labels.DestinationDatacenter,
    ];
}
