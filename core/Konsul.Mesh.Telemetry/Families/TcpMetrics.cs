using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Connections and bytes of TCP services: <c>konsul_mesh_tcp_*_total</c>.</summary>
public sealed class TcpMetrics
{
    private static readonly string[] Labels =
    [
        "reporter", "source_service", "source_namespace", "source_principal", "destination_service", "destination_namespace",
        "response_flags", "connection_security_policy", "destination_subset", "destination_datacenter",
    ];

    private readonly CounterFamily _opened;
    private readonly CounterFamily _closed;
    private readonly CounterFamily _sent;
    private readonly CounterFamily _received;

    internal TcpMetrics(MetricRegistry registry)
    {
        _opened = registry.Counter("konsul.mesh.tcp.connections.opened", "{connection}", "TCP connections opened.", Labels);
        _closed = registry.Counter("konsul.mesh.tcp.connections.closed", "{connection}", "TCP connections closed.", Labels);
        _sent = registry.Counter("konsul.mesh.tcp.sent", "By", "Bytes sent to the client over TCP connections.", Labels);
        _received = registry.Counter("konsul.mesh.tcp.received", "By", "Bytes received from the client over TCP connections.", Labels);
    }

    /// <summary>Resolves the series of one pair of services. Keep the result per connection or route.</summary>
    public TcpRecorder For(TrafficLabels labels) => new(this, labels);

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
