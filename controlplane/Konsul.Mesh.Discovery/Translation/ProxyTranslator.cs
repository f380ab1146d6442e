using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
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
    /// <param name="sees">Which instances the proxy may know of; null for all.</param>
    /// <param name="remote">See <see cref="IRemoteServices.View"/>; null for nothing.</param>
    public static ProxyTranslation? Translate(
        StateView view, string node, string proxyId, DiscoveryOptions options, ResourceCache cache, Func<ServiceInstance, bool>? sees = null,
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
                ServiceKind.IngressGateway => IngressTranslator.Translate(view, sidecar, domain, options, cache, sees, remote),
                ServiceKind.MeshGateway => MeshGatewayTranslator.Translate(view, sidecar, domain, options, cache, sees, remote),
                ServiceKind.TerminatingGateway => TerminatingTranslator.Translate(view, sidecar, domain, options, cache, sees),
                _ => null,
            };
        }

        var service = proxy.DestinationServiceName;
        var resources = new Dictionary<(ResourceType, string), EncodedResource>();
        var topics = new HashSet<Topic>(RegistrationTopics(node, proxyId))
        {
            Topic.Proxy(node, proxy.DestinationServiceId), Topic.ConfigEntry(MeshConfig.KindWord, MeshConfig.KindWord),
            Topic.ConfigEntry(ServiceDefaults.KindWord, service), Topic.ConfigEntry(ProxyDefaults.KindWord, "global"),
        };
        topics.UnionWith(IntentionsTranslator.Topics(service));
        topics.UnionWith(RateLimitsTranslator.Topics(view, service));
        var capture = CaptureTranslator.Of(view.Config, service, proxy);
        var normalization = (view.Config.Find(MeshConfig.KindWord, MeshConfig.KindWord) as MeshConfig)?.Http?.Incoming?.RequestNormalization;

        void Add(EncodedResource resource) => resources.TryAdd((resource.Type, resource.Name), resource);

        Add(cache.TrustBundle(view, domain));
        Add(cache.Intentions(view, service, options.DefaultAllow));
        foreach (var limits in RateLimitsTranslator.Translate(view, service, () => cache.Spread(view, service).Count))
        {
            Add(limits);
        }

        var reached = new ReachableServices(service);
        var gatewayMode = ProxyConfigValues.MeshGatewayMode(proxy);
        var configs = ProxyConfigValues.Upstreams(proxy).ToList();
        foreach (var (i, upstream) in proxy.Upstreams.Index().Where(u => UpstreamTarget.IsUsable(u.Item)))
        {
            var target = UpstreamTarget.Of(upstream, options.Datacenter);
            var (cluster, protocol) = Reach(target, configs.ElementAtOrDefault(i));
            var listener = ListenerTranslator.Outbound(upstream, cluster, protocol) with { Normalization = normalization };
            Add(new EncodedResource(ResourceType.Listener, listener.Name, ListenerMapping.ToWire(listener)));
        }

        if (capture is not null)
        {
            topics.UnionWith(CaptureTranslator.Topics);
            foreach (var reachable in CaptureTranslator.Reachable(view, service, options.DefaultAllow))
            {
                Reach(UpstreamTarget.Of(reachable, options.Datacenter));
            }
        }

        if (ListenerTranslator.Inbound(view, sidecar, proxy) is { } inbound)
        {
            if (inbound.Place != Place.Unknown && reached.PrefersNear(view))
            {
                inbound = inbound with { Place = cache.Spread(view, service).Around((inbound.Place.Region, inbound.Place.Zone)) };
                topics.UnionWith(EndpointsTranslator.Topics(service));
            }

            Add(new EncodedResource(ResourceType.Listener, ResourceNames.Inbound, ListenerMapping.ToWire(
                InboundSettings.Apply(inbound with { Normalization = normalization, Capture = capture }, view.Config, service, proxy),
                service)));
        }

        foreach (var resource in reached.Encode(view, domain, options, cache, sees, remote))
        {
            Add(resource);
        }

        topics.UnionWith(reached.Topics(view, options));
        return new ProxyTranslation(service, new ResourceSet(resources.Values), topics) { Remote = reached.Remote(options) };

        // All that requests to a service need; what callers speak there.
        (string Cluster, ServiceProtocol Protocol) Reach(UpstreamTarget target, UpstreamSettings? registered = null)
        {
            var rules = ClusterRules.Of(view.Config, service, target.Service);
            var chain = cache.Chain(view, rules.Complete(target, gatewayMode), domain);
            var protocol = new[] { chain.Protocol, target.RegisteredProtocol(view, options.Datacenter), chain.CommonProtocol }
                .FirstOrDefault(p => p != ServiceProtocol.Auto);
            reached.Add(chain, protocol, registered);
            foreach (var route in RouteTranslator.Translate(target, chain.Cluster, options.Datacenter))
            {
                Add(cache.Route(route));
            }

            return (chain.Cluster, protocol);
        }
    }

    public static IEnumerable<Topic> RegistrationTopics(string node, string proxyId) => [Topic.Proxy(node, proxyId), Topic.CaRoots];
}
