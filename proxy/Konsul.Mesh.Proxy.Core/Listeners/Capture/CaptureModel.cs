using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Listeners.Capture;

/// <summary>Which destinations of captured connections are services: virtual addresses whatever the port, and instances that may be named directly.</summary>
internal sealed record CaptureModel(
    FrozenDictionary<IPAddress, RoutedCluster> Virtual, FrozenDictionary<IPEndPoint, RoutedCluster> Direct, bool MeshOnly)
{
    /// <summary>Null where nothing is captured.</summary>
    public static CaptureModel? Of(ProxySnapshot snapshot, ImmutableDictionary<string, RoutedCluster> clusters)
    {
        if (snapshot.Inbound?.Capture is not { } capture)
        {
            return null;
        }

        var services = new Dictionary<IPAddress, RoutedCluster>();
        var instances = new Dictionary<IPEndPoint, RoutedCluster>();
        foreach (var (name, cluster) in snapshot.Clusters)
        {
            if (cluster.VirtualAddress is { } address)
            {
                services[address] = clusters[name];
            }

            foreach (var manual in cluster.ManualAddresses)
            {
                services[manual] = clusters[name];
            }

            foreach (var endpoint in snapshot.Endpoints.GetValueOrDefault(name, []))
            {
                if (endpoint.DirectPort > 0 && IPAddress.TryParse(endpoint.Address, out var ip)
                    && clusters.TryGetValue(DirectInstances.NameOf(name, endpoint), out var instance))
                {
                    instances[new IPEndPoint(ip, endpoint.DirectPort)] = instance;
                }
            }
        }

        return new CaptureModel(services.ToFrozenDictionary(), instances.ToFrozenDictionary(), capture.MeshOnly);
    }

    public RoutedCluster? Find(IPEndPoint destination) =>
        Virtual.TryGetValue(destination.Address, out var service) ? service : Direct.GetValueOrDefault(destination);
}
