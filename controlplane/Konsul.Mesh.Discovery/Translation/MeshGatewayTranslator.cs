using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;
using Gateway = Konsul.Mesh.Model.Snapshots.Gateway;
using OutsideRules = Konsul.Mesh.Model.Snapshots.OutsideRules;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Builds a mesh gateway's routes: local services and subsets by SNI, and other datacenters and peers by SNI suffix.</summary>
internal static class MeshGatewayTranslator
{
    /// <summary>The placeholder service name in a cluster of another datacenter's gateways.</summary>
    private const string Gateways = "mesh-gateways";

    private const string Servers = "konsul-wan-servers";

    public static ProxyTranslation Translate(
        StateView view, ServiceInstance gateway, TrustDomain domain, DiscoveryOptions options, ResourceCache cache, ReadAccess? access,
        RemoteView remote)
    {
        var topics = new HashSet<Topic>(ProxyTranslator.RegistrationTopics(gateway.Node, gateway.Id))
        {
            Topic.Services, Topic.ConfigEntries(ServiceResolver.KindWord), Topic.Remote("", ""),
            Topic.ConfigEntries(TerminatingGateway.KindWord), Topic.ConfigEntry(ProxyDefaults.KindWord, "global"),
        };
        topics.UnionWith(IntentionsTranslator.Topics(gateway.Name));
        List<EncodedResource> resources =
            [cache.TrustBundle(view, domain, options.AllowsTls12), cache.Intentions(view, gateway.Name, options.DefaultAllow)];
        var clusters = new List<string>();
        var services = view.Catalog.AllInstances.Select(i => i.Kind == ServiceKind.ConnectProxy ? i.Proxy!.DestinationServiceName : i.Name)
            .Distinct()
            .Where(s => EndpointsTranslator.Instances(view, s).Any(i => !i.IsCallerOnly()) && access?.Service(s) != false)
            .ToDictionary(s => s, s => ClusterTarget.AllOf(view.Config, s, options.Datacenter).ToArray());

        // A service that only calls others gets a route as soon as one of its instances has a port.
        topics.UnionWith(view.Catalog.AllInstances.Where(i => i is { Proxy: not null } && i.IsCallerOnly())
            .Select(i => Topic.Connect(i.Proxy!.DestinationServiceName)));
        foreach (var target in services.OrderBy(s => s.Key, StringComparer.Ordinal).SelectMany(s => s.Value))
        {
            var sni = ServiceSni.ForService(target.Service, target.Datacenter, domain, target.IsWhole ? null : target.SubsetName);
            Add(target, sni, cache.Endpoints(view, target, access?.FilterFor(target.Service)));
            topics.UnionWith(EndpointsTranslator.Topics(target.Service));
        }

        var others = remote.Datacenters.Select(RemoteService.GatewaysOf).ToImmutableHashSet();
        foreach (var there in others)
        {
            var target = new ClusterTarget { Service = Gateways, Datacenter = there.Datacenter, ConnectTimeout = TimeSpan.FromSeconds(5) };
            Add(target, ServiceSni.For(there.Datacenter, domain), cache.Endpoints(target.Name, RemoteEndpoints.OfDatacenter(there.Datacenter, remote)));
            topics.Add(Topic.Remote(there.Datacenter, there.Service));
        }

        foreach (var peering in view.Peerings.All)
        {
            if (peering is not { Mesh: { } mesh, VerifiedGateways: [var first, ..] })
                continue;

            var (address, port) = Model.Snapshots.Endpoint.Split(first);
            var target = ClusterTarget.AllOf(view.Config, Gateways, mesh.Datacenter).First() with { Peer = peering.Name };
            var way =
                new Model.Snapshots.Endpoint(peering.Name, address, port, 1) { Gateways = string.Join(' ', peering.VerifiedGateways) };
            Add(target, ServiceSni.For(mesh.Datacenter, mesh.Bundle().TrustDomain), cache.Endpoints(target.Name, [way]));
        }

        topics.UnionWith([Topic.Service(Names.ServerService), Topic.Servers, Topic.PeerRoute("")]);
        if (WanListeners(view).ToList() is [_, ..] listeners)
        {
            // A server in another datacenter gives up after 2 s, by when a second server here should have had its turn.
            var target = new ClusterTarget { Service = Servers, Datacenter = options.Datacenter, ConnectTimeout = TimeSpan.FromSeconds(1) };
            var healthy = EndpointsTranslator.Of(view, listeners);
            Add(target, ServiceSni.Servers, cache.Endpoints(target.Name, [.. healthy]));
        }

        var side = new Gateway
        {
            Address = ListenerTranslator.BindAddress(gateway),
            Port = ListenerTranslator.BindPort(gateway),
            PassesOn = true,
            AccessLogs = view.Config.ProxyDefaults()?.AccessLogs,
            Outside = [.. clusters],
        };
        resources.Add(new EncodedResource(ResourceType.Listener, ResourceNames.Gateway, GatewayMapping.ToWire(side, gateway.Name)));
        return new ProxyTranslation(gateway.Name, new ResourceSet(resources.DistinctBy(r => (r.Type, r.Name))), topics)
        {
            Remote = others,
            Refreshable = services.Where(s => s.Key != Names.ServerService && access?.FilterFor(s.Key) is null)
                .ToDictionary(s => s.Key, s => (cache.Facts(view, s.Key), s.Value)),

            // A service behind a terminating gateway joins the mesh without a sidecar, so then any registration may matter.
            Namespaces = view.Config.OfKind(TerminatingGateway.KindWord).Any() ? null : ImmutableHashSet<string>.Empty,
        };

        // TLS passthrough: the gateway does not terminate it.
        void Add(ClusterTarget target, string name, IEnumerable<EncodedResource> endpoints)
        {
            clusters.Add(target.Name);
            resources.AddRange(endpoints);
            resources.Add(new EncodedResource(ResourceType.Cluster, target.Name, ClusterMapping.ToWire(new Cluster
            {
                Name = target.Name,
                Service = target.Service,
                Peer = target.Peer,
                Datacenter = target.Datacenter,
                Sni = name,
                Identity = SpiffeId.ForService(domain, target.Datacenter, target.Service),
                Protocol = ServiceProtocol.Tcp,
                ConnectTimeout = target.ConnectTimeout,
                Outside = new OutsideRules(),
            })));
        }
    }

    /// <summary>The servers that accept other datacenters' servers through gateways, at the port for that.</summary>
    private static IEnumerable<ServiceInstance> WanListeners(StateView view) =>
        from instance in view.Catalog.Instances(Names.ServerService)
        where view.Cluster.Servers.Any(s => s.Name == instance.Node)
        let port = ushort.TryParse(instance.Meta.GetValueOrDefault(Names.WanPortKey), out var parsed) ? parsed : 0
        where port > 0
        select instance with { Address = instance.Meta.GetValueOrDefault(Names.WanHostKey, instance.Address), Port = port };
}
