using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>A cluster as the destination that clients address: its route table may send their requests to other clusters.</summary>
internal sealed class RoutedCluster(
    Cluster config, string sourceService, MeshDialer dialer, IdentityState identity, ProxyEngineOptions options,
    MeshMetrics metrics, TimeProvider time, IRandom random, ILogger log, bool deferMetrics = false)
    : ClusterState(config, sourceService, dialer, identity, options, metrics, time, random, log, deferMetrics)
{
    private volatile RouteTableModel? _routes;

    /// <summary>Null when requests go straight to this cluster's endpoints. A request passes through at most one table.</summary>
    public RouteTableModel? Routes
    {
        get => _routes;
        set => _routes = value;
    }
}
