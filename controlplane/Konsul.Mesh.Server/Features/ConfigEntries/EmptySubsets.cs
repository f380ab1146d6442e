using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.ConfigEntries;

/// <summary>Finds the subsets that a service's routes lead to, and that have no healthy instance in this datacenter.</summary>
internal sealed class EmptySubsets(DiscoveryOptions discovery)
{
    /// <summary>A service that runs only in other datacenters has none.</summary>
    public IEnumerable<string> Of(string service, StateView view)
    {
        if (!view.Catalog.HasService(service))
            return [];

        var resolver = new UpstreamResolver(view, discovery);
        return
            from cluster in resolver.Default(service).Clusters
            where cluster.Service == service && !string.IsNullOrEmpty(cluster.SubsetName) && cluster.IsIn(discovery.Datacenter)
            where resolver.Health(cluster, RemoteView.Empty).Healthy == 0
            select cluster.SubsetName;
    }

    /// <summary>For a write that returns to earlier routes, whose instances may be gone by now.</summary>
    /// <param name="services">The token may write their entries.</param>
    public void Warn(ApiContext context, IEnumerable<string> services, StateView view)
    {
        foreach (var service in services.Distinct())
        {
            foreach (var subset in Of(service, view))
                context.Warn($"Calls now go to the subset {subset} of {service}, which has no healthy instance in {discovery.Datacenter}");
        }
    }
}
