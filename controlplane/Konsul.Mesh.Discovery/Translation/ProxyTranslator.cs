using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Place = Konsul.Mesh.Model.Snapshots.Place;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>The state → all that one proxy should have, and what that depends on. Pure: the cache only saves work.</summary>
public static class ProxyTranslator
{
    /// <summary>Null while the proxy is not registered as a sidecar or there is no CA; wait for <see cref="RegistrationTopics"/> then.</summary>
    /// <param name="view">The state.</param>
    /// <param name="node">Where the proxy is registered.</param>
    /// <param name="proxyId">Under which id.</param>
    /// <param name="options">What holds for all proxies.</param>
    /// <param name="cache">Shared by all.</param>
    /// <param name="access">What the proxy's token may read; null for everything.</param>
    /// <param name="remote">See <see cref="IRemoteServices.View"/>; null for nothing.</param>
    public static ProxyTranslation? Translate(
        StateView view, string node, string proxyId, DiscoveryOptions options, ResourceCache cache, ReadAccess? access = null,
        RemoteView? remote = null)
    {
        remote ??= RemoteView.Empty;
        if (view.Ca is not { } ca || view.Catalog.Instance(node, proxyId) is not { Proxy: { } proxy } sidecar)
        {
            return null;
        }

        var domain = TrustDomain.ForCluster(ca.ClusterId);
        if (sidecar.Kind != ServiceKind.ConnectProxy)
        {
            return sidecar.Kind switch
            {
                ServiceKind.IngressGateway => IngressTranslator.Translate(view, sidecar, domain, options, cache, access, remote),
                ServiceKind.MeshGateway => MeshGatewayTranslator.Translate(view, sidecar, domain, options, cache, access, remote),
                ServiceKind.TerminatingGateway => TerminatingTranslator.Translate(view, sidecar, domain, options, cache, access),
                _ => null,
            };
        }

        var service = proxy.DestinationServiceName;
        var isPod = PodRecords.IsOnPod(view.Catalog, sidecar);
        var topics = new HashSet<Topic>(RegistrationTopics(node, proxyId))
        {
            Topic.Proxy(node, proxy.DestinationServiceId), Topic.ConfigEntry(MeshConfig.KindWord, MeshConfig.KindWord),
            Topic.ConfigEntry(ServiceDefaults.KindWord, service), Topic.ConfigEntry(ProxyDefaults.KindWord, "global"),
        };
        topics.UnionWith(IntentionsTranslator.Topics(service));
        topics.UnionWith(RateLimitsTranslator.Topics(view, service));
        var capture = CaptureTranslator.Of(view.Config, service, proxy);
        var normalization = (view.Config.Find(MeshConfig.KindWord, MeshConfig.KindWord) as MeshConfig)?.Http?.Incoming?.RequestNormalization;

        List<EncodedResource> resources =
        [
            cache.TrustBundle(view, domain),
            cache.Intentions(view, service, options.DefaultAllow),
            .. RateLimitsTranslator.Translate(view, service, () => cache.Spread(view, service).Count),
        ];

        var visibility = new ServiceVisibility(view, service, access, options, cache);
        var reached = new ReachableServices(service, visibility);
        var gatewayMode = ProxyConfigValues.MeshGatewayMode(proxy);
        var configs = ProxyConfigValues.Upstreams(proxy).ToList();
        foreach (var (i, upstream) in proxy.Upstreams.Index().Where(u => UpstreamTarget.IsUsable(u.Item)))
        {
            var target = UpstreamTarget.Of(upstream, options.Datacenter);
            var chain = ChainOf(target);
            if (visibility.IsHidden(target.Service, chain))
            {
                topics.UnionWith(chain.Clusters.SelectMany(c => EndpointsTranslator.Topics(c.Service)));
                chain = ChainTranslator.Hide(chain, target);
            }

            var protocol = Reach(target, chain, byHost: true, configs.ElementAtOrDefault(i));
            var listener = ListenerTranslator.Outbound(upstream, chain.Cluster, protocol) with { Normalization = normalization };
            resources.Add(new EncodedResource(ResourceType.Listener, listener.Name, ListenerMapping.ToWire(listener)));
        }

        var namespaces = capture is null ? null : ReachCaptured();
        if (ListenerTranslator.Inbound(view, sidecar, proxy) is { } inbound)
        {
            if (inbound.Place != Place.Unknown && reached.PrefersNear(view))
            {
                inbound = inbound with { Place = cache.Spread(view, service).Around((inbound.Place.Region, inbound.Place.Zone)) };
                topics.UnionWith(EndpointsTranslator.Topics(service));
            }

            if (isPod)
            {
                inbound = inbound with { Ports = [.. PodRecords.Ports(view.Catalog, node, service, options.Datacenter, domain)] };
                topics.Add(Topic.Node(node));
            }

            resources.Add(new EncodedResource(ResourceType.Listener, ResourceNames.Inbound, ListenerMapping.ToWire(
                InboundSettings.Apply(inbound with { Normalization = normalization, Capture = capture }, view.Config, service, sidecar),
                service)));
        }

        var translation = reached.Complete(resources, topics, view, domain, options, cache, remote);
        if (namespaces is null)
        {
            return translation;
        }

        var needsEveryRegistration = topics.Contains(Topic.Services) || !view.Catalog.AssignsVirtualAddresses;
        topics.UnionWith(CaptureTranslator.Topics);
        return translation with { Topics = topics, Namespaces = needsEveryRegistration ? null : namespaces };

        UpstreamChain ChainOf(UpstreamTarget target) =>
            cache.Chain(view, ClusterRules.Of(view.Config, service, target.Service).Complete(target, gatewayMode), domain);

        // Adds all that requests to a service need, and returns what callers speak there.
        ServiceProtocol Reach(UpstreamTarget target, UpstreamChain chain, bool byHost, UpstreamSettings? registered = null)
        {
            var isKnown = target.Datacenter == options.Datacenter && !chain.Clusters[0].IsHidden;
            var protocol = new[] { chain.Protocol, isKnown ? cache.Facts(view, target.Service).Protocol : default, chain.CommonProtocol }
                .FirstOrDefault(p => p != ServiceProtocol.Auto);
            reached.Add(chain, protocol, registered);
            var routes = byHost ? RouteTranslator.Translate(target, chain.Cluster, options.Datacenter, service) : [];
            resources.AddRange(routes.Select(cache.Route));
            return protocol;
        }

        // What intentions allow, and the caller's whole namespace, so that a denied call is refused by its destination with the reason.
        // Outside of pods the default namespace is no tenant's own. Returns the namespaces that it searched.
        HashSet<string> ReachCaptured()
        {
            var own = QualifiedName.NamespaceOf(service);
            var searched = CaptureTranslator.Namespaces(view, service, options.DefaultAllow);
            var services = cache.MeshServices(view);
            foreach (var ns in searched?.Order(StringComparer.Ordinal) ?? services.Select(s => s.Key))
            {
                var isOwn = ns == own && (isPod || ns != Names.DefaultNamespace);
                foreach (var target in services[ns].Select(s => UpstreamTarget.Of(s, options.Datacenter)))
                {
                    var chain = ChainOf(target);
                    if (isOwn || (target.Service != service && visibility.MayCall(chain)))
                    {
                        Reach(target, chain, byHost: !isPod);
                    }
                }
            }

            return searched ?? [];
        }
    }

    /// <summary>Replaces the endpoints of the changed services, without looking at any other. Null if more than that has changed.</summary>
    internal static ProxyTranslation? Refresh(
        ProxyTranslation previous, IEnumerable<string> changed, StateView view, DiscoveryOptions options, ResourceCache cache,
        ReadAccess? access)
    {
        var visibility = new ServiceVisibility(view, previous.Service, access, options, cache);
        var resources = previous.Resources;
        foreach (var service in changed)
        {
            if (!previous.Refreshable.TryGetValue(service, out var known) || known.Facts != cache.Facts(view, service))
            {
                return null;
            }

            foreach (var cluster in known.Clusters)
            {
                resources = resources.WithEndpoints(cluster.Name, cache.Endpoints(view, cluster, visibility.Instances(service)));
            }
        }

        return previous with { Resources = resources };
    }

    public static IEnumerable<Topic> RegistrationTopics(string node, string proxyId) => [Topic.Proxy(node, proxyId), Topic.CaRoots];
}
