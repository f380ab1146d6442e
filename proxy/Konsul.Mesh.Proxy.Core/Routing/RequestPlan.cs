using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>The routing decision for one request.</summary>
/// <param name="Steps">Additional route actions; null if the request is only forwarded.</param>
internal readonly record struct RequestPlan(ClusterState Cluster, RoutePolicy Policy, RouteSteps? Steps = null)
{
    /// <summary>Whether the fast path supports its steps.</summary>
    public bool IsFast => Steps is null or { IsFast: true };
}
