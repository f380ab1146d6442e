using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>The service that a request addresses, with the configuration that it had when the request arrived.</summary>
internal readonly struct RequestDestination(RoutedCluster? cluster, IngressService? ingress = null)
{
    /// <summary>Null when there is no route, and for a request to the local app.</summary>
    public RoutedCluster? Cluster { get; } = cluster;

    public RouteTableModel? Routes { get; } = ingress?.Routes ?? cluster?.Routes;

    public IngressService? Ingress { get; } = ingress;
}
