using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>The listeners that a snapshot asks for, checked. Pure.</summary>
internal sealed record ListenerPlan(IReadOnlyList<(string Key, IPEndPoint Address, ListenerModel Model)> Wanted)
{
    /// <summary>Listeners on ephemeral ports are keyed by name, and all others by address.</summary>
    public static string KeyOf(string name, IPEndPoint address) => address.Port == 0 ? name : address.ToString();

    /// <param name="capture">Where captured connections go.</param>
    /// <param name="ports">Null outside of pods.</param>
    /// <param name="acceptsPeers">False to leave out the inbound listener.</param>
    /// <returns>The plan, or the reason why there is none.</returns>
    public static (ListenerPlan? Plan, string? Refusal) Of(
        ProxySnapshot snapshot, ImmutableDictionary<string, RoutedCluster> clusters, IReadOnlyList<(int Port, ListenerModel Model)> gateway,
        CaptureModel? capture, AppPorts? ports, bool acceptsPeers)
    {
        var wanted = new List<(string, IPEndPoint, ListenerModel)>();
        var addresses = new Dictionary<IPEndPoint, string>();
        if (acceptsPeers && snapshot.Inbound is { } inbound)
        {
            var model = new ListenerModel("inbound", snapshot.Service, inbound.Protocol, inbound, null)
            {
                Normalizer = PathNormalizer.Of(inbound.Normalization),
                Ports = ports,
            };
            if (Add(model.Name, inbound.Address, inbound.Port, model) is { } refusal)
            {
                return (null, refusal);
            }

            foreach (var paths in inbound.Exposed.GroupBy(p => p.ListenerPort))
            {
                var exposed = new ListenerModel($"exposed:{paths.Key}", snapshot.Service, ServiceProtocol.Http, null, null)
                {
                    Normalizer = model.Normalizer,
                    Exposed = [.. paths.Select(p => (p.Path, inbound with { LocalPort = p.LocalPathPort, Protocol = p.Protocol == "http2" ? ServiceProtocol.Http2 : ServiceProtocol.Http }))],
                };
                if (Add(exposed.Name, inbound.Address, paths.Key, exposed) is { } taken)
                {
                    return (null, taken);
                }
            }
        }

        foreach (var outbound in snapshot.Outbound)
        {
            RoutedCluster? cluster = null;
            if (outbound.Cluster.Length > 0 && !clusters.TryGetValue(outbound.Cluster, out cluster))
            {
                return (null, $"Listener {outbound.Name} references unknown cluster {outbound.Cluster}.");
            }

            var model = new ListenerModel(outbound.Name, snapshot.Service, outbound.Protocol, null, cluster)
            {
                Normalizer = PathNormalizer.Of(outbound.Normalization),
                Capture = cluster is null && !outbound.IsPrivate ? capture : null,
            };
            if (cluster is null && !model.IsHttp)
            {
                return (null, $"Listener {outbound.Name} routes by Host and must use an HTTP protocol.");
            }

            if (Add(outbound.Name, outbound.Address, outbound.Port, model) is { } refusal)
            {
                return (null, refusal);
            }
        }

        foreach (var (port, model) in gateway)
        {
            if (Add(model.Name, snapshot.Gateway!.Address, port, model) is { } refusal)
            {
                return (null, refusal);
            }
        }

        return (new ListenerPlan(wanted), null);

        string? Add(string name, string address, int port, ListenerModel model)
        {
            address = address == "localhost" ? "127.0.0.1" : address;
            if (!IPAddress.TryParse(address, out var ip) || port is < 0 or > IPEndPoint.MaxPort)
            {
                return $"Listener {name}: invalid listen address {address}:{port}.";
            }

            var endPoint = new IPEndPoint(DualStack.Bindable(ip), port);
            if (port != 0 && !addresses.TryAdd(endPoint, name))
            {
                return $"Listeners {addresses[endPoint]} and {name} have the same address {endPoint}.";
            }

            wanted.Add((KeyOf(name, endPoint), endPoint, model));
            return null;
        }
    }
}
