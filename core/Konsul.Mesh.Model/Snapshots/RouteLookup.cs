using Konsul.Mesh.Model.Chains;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>Finds a snapshot's route by any spelling of a service's host name.</summary>
public static class RouteLookup
{
    /// <param name="host">A result of <see cref="HostName.Of"/>.</param>
    public static Route? FindRoute(this ProxySnapshot snapshot, string host)
    {
        if (snapshot.Routes.TryGetValue(host, out var route))
        {
            return route;
        }

        if (ServiceHostAlias.Of(host) is not { } alias)
        {
            return null;
        }

        if (snapshot.Routes.TryGetValue(alias.Shortest, out route))
        {
            return route;
        }

        var isOwnDatacenter = snapshot.Routes.TryGetValue(alias.Local, out route)
            && snapshot.Clusters.TryGetValue(route.Cluster, out var cluster)
            && cluster.Datacenter.Equals(alias.Datacenter, StringComparison.OrdinalIgnoreCase);
        return isOwnDatacenter ? route : null;
    }
}
