using System.Collections.Frozen;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Maps the SNI that a sidecar sends to a terminating or mesh gateway to a cluster.</summary>
/// <param name="services">Several may come under one name, as those of services that differ in case only: the first has it.</param>
internal sealed class SniRouteTable(IEnumerable<(string Name, RoutedCluster Service)> services)
{
    private readonly FrozenDictionary<string, RoutedCluster> _byName = services
        .DistinctBy(s => s.Name, StringComparer.OrdinalIgnoreCase).ToFrozenDictionary(s => s.Name, s => s.Service, StringComparer.OrdinalIgnoreCase);

    /// <param name="name">With or without something in front: a subset, which the outside knows nothing of, or a service in another datacenter.</param>
    public RoutedCluster? Find(string name)
    {
        RoutedCluster? found;
        while (!_byName.TryGetValue(name, out found) && name.IndexOf('.') is >= 0 and var dot)
        {
            name = name[(dot + 1)..];
        }

        return found;
    }
}
