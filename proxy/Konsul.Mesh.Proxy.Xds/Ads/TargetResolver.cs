using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Xds.Serving;

namespace Konsul.Mesh.Proxy.Xds.Ads;

/// <summary>Finds the cluster of a dialed name, and loads it from the directory.</summary>
internal sealed class TargetResolver(WorkloadState state, IServiceLoader loader)
{
    /// <returns>Null if the name is no service that the app may know of.</returns>
    public async Task<string?> ResolveAsync(string target)
    {
        var (name, port) = target.Split(':') is [var first, var last] && ushort.TryParse(last, out var number)
            ? (first, number)
            : (target, 0);
        foreach (var host in HostsOf(name.TrimEnd('.'), state.Snapshot).Select(host => host.ToLowerInvariant()))
        {
            await loader.LoadAsync(host);
            var snapshot = state.Snapshot;
            if (snapshot.FindRoute(host) is not { } route)
                continue;
            if (port == 0 || snapshot.Clusters[route.Cluster].ManualPorts is not [var clusterIp, ..])
                return route.Cluster;

            // Each port of a Kubernetes Service is a service of its own.
            await loader.LoadAsync(clusterIp.Address);
            return state.Snapshot.Clusters.Values.FirstOrDefault(
                c => c.ManualPorts.Contains(new IPEndPoint(clusterIp.Address, port)))?.Name;
        }

        return null;
    }

    private static string[] HostsOf(string name, ProxySnapshot snapshot)
    {
        var (service, peer) = PeeredName.Split(name);
        var own = HostOf(QualifiedName.Resolve(QualifiedName.NamespaceOf(snapshot.Service), service), peer);
        return name.Split('.') switch
        {
            [var bare, var ns, _, "internal", .. var domain] =>
            [
                .. snapshot.TrustBundle.Peers.Prepend(snapshot.TrustBundle).Where(b => b.TrustDomain.Name == string.Join('.', domain))
                    .Select(bundle => HostOf($"{ns}/{bare}", bundle.Peer)),
            ],
            [_, _, _, ..] and [.., "konsul" or "consul"] => [name],
            [var bare, var ns, "svc", ..] => [HostOf($"{ns}/{bare}", "")],
            [var bare, var ns] => [own, HostOf($"{ns}/{bare}", "")],
            _ => [own],
        };
    }

    private static string HostOf(string service, string peer)
    {
        var (ns, name) = QualifiedName.Split(service);
        return $"{name}.service.{(ns == Names.DefaultNamespace ? "" : $"{ns}.ns.")}{(peer is "" ? "" : $"{peer}.peer.")}konsul";
    }
}
