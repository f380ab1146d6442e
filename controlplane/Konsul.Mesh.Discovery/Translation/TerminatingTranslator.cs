using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;
using Gateway = Konsul.Mesh.Model.Snapshots.Gateway;
using Intention = Konsul.Mesh.Model.Intentions.Intention;
using OutsideRules = Konsul.Mesh.Model.Snapshots.OutsideRules;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates a terminating gateway's entry to its external services, with their endpoints and intentions.</summary>
internal static class TerminatingTranslator
{
    public static ProxyTranslation Translate(
        StateView view, ServiceInstance gateway, TrustDomain domain, DiscoveryOptions options, ResourceCache cache, ReadAccess? access)
    {
        var links = GatewayLink.Of(view, gateway.Name).Where(l => l.Outside is not null).ToList();
        var entries = new TrackedEntries(view.Config);
        var targets = links.SelectMany(l => ClusterTarget.AllOf(entries, l.Service, options.Datacenter)).ToLookup(t => t.Service);
        var topics = new HashSet<Topic>(ProxyTranslator.RegistrationTopics(gateway.Node, gateway.Id))
        {
            Topic.ConfigEntry(TerminatingGateway.KindWord, gateway.Name), Topic.ConfigEntry(MeshConfig.KindWord, MeshConfig.KindWord), Topic.Service(gateway.Name),
            Topic.ConfigEntry(ProxyDefaults.KindWord, "global"),
        };
        topics.UnionWith(IntentionsTranslator.Topics(gateway.Name));
        if (view.Config.Find(TerminatingGateway.KindWord, gateway.Name) is TerminatingGateway entry
            && entry.Services.Any(s => Intention.IsWildcard(s.Name)))
        {
            topics.UnionWith([Topic.Services, Topic.ConfigEntries(ServiceDefaults.KindWord)]);
        }

        List<EncodedResource> resources =
            [cache.TrustBundle(view, domain, options.AllowsTls12), cache.Intentions(view, gateway.Name, options.DefaultAllow)];
        var side = new Gateway
        {
            Address = ListenerTranslator.BindAddress(gateway),
            Port = ListenerTranslator.BindPort(gateway),
            Place = LocalityTranslator.OfGateway(view, gateway),
            AccessLogs = view.Config.ProxyDefaults()?.AccessLogs,
            Outside = [.. targets.SelectMany(t => t).Select(t => t.Name)],
            Normalization = ListenerTranslator.Normalization(view),
        };
        var listener = GatewayMapping.ToWire(side, gateway.Name);
        ExportTranslator.Admit(listener, links.Select(link => link.Service), view, options.Datacenter, domain, topics);
        resources.Add(new EncodedResource(ResourceType.Listener, ResourceNames.Gateway, listener));
        foreach (var link in links)
        {
            // Not cached: sidecars use the same resource names for their clusters that lead to this gateway.
            foreach (var target in targets[link.Service])
            {
                var cluster = ClusterRules.Of(view.Config, gateway.Name, link.Service).Apply(ClusterOf(view, link, target, domain));
                resources.Add(new EncodedResource(ResourceType.Cluster, cluster.Name, ClusterMapping.ToWire(cluster)));
                var sees = access?.FilterFor(link.Service);
                var endpoints = EndpointsMapping.ToWire(EndpointsTranslator.Outside(view, link.Service, sees, target.Subset));
                if (sees is not null && cluster.Destination is null && !view.Catalog.Instances(link.Service).Any(sees))
                    endpoints.EmptyReason = EmptyReason.Unreadable;
                resources.Add(new EncodedResource(ResourceType.Endpoints, cluster.Name, endpoints));
            }

            resources.Add(cache.Intentions(view, link.Service, options.DefaultAllow));
            resources.AddRange(RateLimitsTranslator.Translate(view, link.Service, () => cache.Spread(view, link.Service).Count));
            topics.UnionWith(RateLimitsTranslator.Topics(view, link.Service));
            topics.UnionWith(Destinations.DeclaredFor(view, link.Service).Select(Topic.Connect));
            topics.UnionWith([Topic.Service(link.Service), .. IntentionsTranslator.Topics(link.Service), .. ClusterRules.Topics(gateway.Name, link.Service)]);
        }

        topics.UnionWith(links.Select(l => Topic.ConfigEntry(ServiceDefaults.KindWord, l.Service)).Concat(entries.Topics));
        return new ProxyTranslation(gateway.Name, new ResourceSet(resources.DistinctBy(r => (r.Type, r.Name))), topics);
    }

    private static Cluster ClusterOf(StateView view, GatewayLink link, ClusterTarget target, TrustDomain domain) => new()
    {
        Name = target.Name,
        Service = link.Service,
        Datacenter = target.Datacenter,
        Sni = ServiceSni.ForService(link.Service, target.Datacenter, domain, target.IsWhole ? null : target.SubsetName),
        Identity = SpiffeId.ForService(domain, target.Datacenter, link.Service),
        Protocol = Enum.TryParse<ServiceProtocol>(view.Config.DeclaredProtocolOf(link.Service), ignoreCase: true, out var protocol) ? protocol : ServiceProtocol.Auto,
        ConnectTimeout =
            view.Config.Resolver(link.Service) is { ConnectTimeout.Ticks: > 0 } own ? own.ConnectTimeout : target.ConnectTimeout,
        Destination = Destinations.Find(view, link.Service),
        Outside = new OutsideRules
        {
            CaFile = link.Outside!.CaFile,
            CertFile = link.Outside.CertFile,
            KeyFile = link.Outside.KeyFile,
            Sni = link.Outside.Sni,
            KeepHost = link.Outside.DisableAutoHostRewrite,
        },
    };
}
