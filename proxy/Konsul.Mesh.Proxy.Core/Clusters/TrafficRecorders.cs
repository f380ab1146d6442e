using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>The recorders of one pair of services, by protocol; made when first needed, kept by whoever is one end of the pair.</summary>
internal sealed class TrafficRecorders(MeshMetrics metrics, TrafficLabels labels, ServiceProtocol declared)
{
    private readonly Lazy<RequestRecorder> _http = new(
        () => metrics.Requests.For(labels with { Protocol = declared is ServiceProtocol.Http2 or ServiceProtocol.Grpc ? "http2" : "http" }));

    private readonly Lazy<RequestRecorder> _grpc = new(() => metrics.Requests.For(labels with { Protocol = "grpc" }));
    private readonly Lazy<TcpRecorder> _tcp = new(() => metrics.Tcp.For(labels with { Protocol = "tcp" }));

    public TcpRecorder Tcp => _tcp.Value;

    public RequestRecorder Http(bool isGrpc) => isGrpc ? _grpc.Value : _http.Value;

    public static TrafficRecorders ForCluster(MeshMetrics metrics, string source, Cluster cluster) => new(
        metrics,
        new TrafficLabels
        {
            Reporter = Reporter.Source,
            SourceService = source,
            DestinationService = cluster.Service,
            DestinationNamespace = cluster.Identity.Namespace ?? Names.DefaultNamespace,
            DestinationSubset = SubsetOf(cluster),
            DestinationDatacenter = cluster.Datacenter,
            Protocol = "",
        },
        cluster.Protocol);

    /// <summary>Clusters are named <c>[instance@][subset.]service.namespace.datacenter</c>, where '~' may stand for a dot.</summary>
    private static string SubsetOf(Cluster cluster)
    {
        var (ns, service) = QualifiedName.Split(cluster.Service);
        var (name, suffix) = (cluster.Name[(cluster.Name.LastIndexOf('@') + 1)..], $".{service}.{ns}.{cluster.Datacenter}");
        return name.Replace('~', '.').EndsWith(suffix, StringComparison.Ordinal) ? name[..^suffix.Length] : "";
    }
}
