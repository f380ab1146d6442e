using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>What was decided about one request before anything is sent.</summary>
/// <param name="Cluster">Whose instances answer.</param>
/// <param name="Policy">How it is treated on its way.</param>
/// <param name="Steps">What else is done; null for a request that is only forwarded.</param>
internal readonly record struct RequestPlan(ClusterState Cluster, RoutePolicy Policy, RouteSteps? Steps = null)
{
    /// <summary>The fastest one that can apply its steps and its policy.</summary>
    public Lane Lane => Steps is null or { IsVerbatim: true } ? Policy.Lane : Lane.Pipeline;
}
