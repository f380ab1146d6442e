using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Place = Konsul.Mesh.Model.Snapshots.Place;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates the state to one proxy's resources and their dependencies. Pure: the cache only saves work.</summary>
public static class ProxyTranslator
{
    /// <summary>Null while the proxy is not registered as a sidecar or there is no CA; wait for <see cref="RegistrationTopics"/> then.</summary>
    /// <param name="access">The proxy's read access; null if unrestricted.</param>
    /// <param name="remote">See <see cref="IRemoteServices.View"/>; null for nothing.</param>
    /// <param name="supportsDirectory">Leaves out the services that a transparent proxy gets in its directory.</param>
    public static ProxyTranslation? Translate(
        StateView view, string node, string proxyId, DiscoveryOptions options, ResourceCache cache, ReadAccess? access = null,
        RemoteView? remote = null, bool supportsDirectory = false)
    {
        remote ??= RemoteView.Empty;
        if (view.Ca is not { } ca || view.Catalog.Instance(node, proxyId) is not { Proxy: { } proxy } sidecar)
        {
            return null;
        }

        options = options.InClusterOf(view.Catalog, sidecar);
        var domain = TrustDomain.ForCluster(ca.ClusterId);
        if (sidecar.Kind != ServiceKind.ConnectProxy)
        {
            return sidecar.Kind switch
            {
                ServiceKind.IngressGateway => IngressTranslator.Translate(view, sidecar, domain, options, cache, access, remote),
                ServiceKind.MeshGateway => MeshGatewayTranslator.Translate(view, sidecar, domain, options, cache, access, remote),
                ServiceKind.TerminatingGateway => new AuthorizerTranslator(view, sidecar.Name, domain, options, cache)
                    .AddTo(TerminatingTranslator.Translate(view, sidecar, domain, options, cache, access), access, remote),
                _ => null,
            };
        }

        var service = proxy.DestinationServiceName;
        var isPod = PodRecords.IsOnPod(view.Catalog, sidecar);
        var capture = CaptureTranslator.Of(view.Config, service, proxy);
        var usesDirectory = supportsDirectory && capture is not null;
        var spec = OutboundSpec.Of(proxy, isPod, captures: capture is not null && !usesDirectory, options) with
        {
            CapturesDestinations = capture is not null,
            IsProxyless = sidecar.IsProxyless(),
            IsInProcess = sidecar.IsInProcess(),
        };
        var outbound = cache.Outbound(view, spec, domain, access, remote);
        capture = capture is null ? null : capture with { Destinations = outbound.Destinations };
        HashSet<Topic> topics =
        [
            .. RegistrationTopics(node, proxyId), .. RateLimitsTranslator.Topics(view, service),
            Topic.Proxy(node, proxy.DestinationServiceId),
            AttachedTopics.ConsumersOf(service), Topic.ConfigEntry(MeshConfig.KindWord, MeshConfig.KindWord),
            Topic.ConfigEntry(ServiceDefaults.KindWord, service), Topic.ConfigEntry(ProxyDefaults.KindWord, "global"),
        ];
        List<EncodedResource> resources =
        [
            cache.TrustBundle(view, domain, options.AllowsTls12),
            cache.Intentions(view, service, options.DefaultAllow),
            .. RateLimitsTranslator.Translate(view, service, () => cache.Spread(view, service).Count),
        ];
        if (ListenerTranslator.Inbound(view, sidecar, proxy) is { } inbound)
        {
            // A pod keeps a zone that has no region, for topology hints.
            var hasPlace = isPod ? inbound.Place.Region.Length > 0 : inbound.Place != Place.Unknown;
            if (hasPlace && usesDirectory)
            {
                topics.Add(Topic.ConfigEntries(ServiceResolver.KindWord));
            }

            if (hasPlace && (outbound.PrefersNear || (usesDirectory && cache.AnyPrefersNear(view))))
            {
                inbound = inbound with { Place = cache.Spread(view, service).Around((inbound.Place.Region, inbound.Place.Zone)) };
                topics.UnionWith(EndpointsTranslator.Topics(service));
            }

            if (isPod)
            {
                var (pod, entries) = (view.Catalog.Node(node)!, new TrackedEntries(view.Config));
                inbound = inbound with
                {
                    Ports = [.. PodRecords.Ports(view.Catalog, entries, node, service, options.Datacenter, domain)],
                    AcceptsAnyPort = PodRecords.AcceptsAnyPort(pod, sidecar),
                    SecondaryAddress = inbound.LocalAddress == pod.Address ? PodRecords.SecondaryAddress(pod, pod.Address) : "",
                    Place = inbound.Place with { Node = pod.Meta.GetValueOrDefault(KubernetesCatalog.HostKey, "") },
                };
                topics.UnionWith([Topic.Node(node), .. entries.Topics]);
            }

            inbound = inbound with { Normalization = ListenerTranslator.Normalization(view), Capture = capture };
            inbound = inbound with { IsGuarded = sidecar.IsGuarded(), ShedsCalls = RejectedInstances.ShedsCalls(view, sidecar, topics) };
            var listener = ListenerMapping.ToWire(InboundSettings.Apply(inbound, view.Config, service, sidecar), service);
            listener.Inbound.Capture?.Directory = usesDirectory;
            var served =
                (isPod ? PodRecords.ServedBy(view.Catalog, node, service) : [sidecar]).Select(r => r.Proxy!.DestinationServiceName);
            ExportTranslator.Admit(listener, served, view, options.Datacenter, domain, topics);

            // Captured connections are redirected to the address of the interface that they arrive on.
            if (!isPod && capture is null && ListenerTranslator.InheritsLoopback(view, sidecar))
            {
                listener.Inbound.Loopback = true;
                topics.Add(Topic.Nodes);
            }

            resources.Add(new EncodedResource(ResourceType.Listener, ResourceNames.Inbound, listener));
        }

        // Where the inbound side depends on a service's instances, replacing their endpoints is not enough.
        var refreshable = topics.Any(topic => topic.Kind == TopicKind.Connect && outbound.Refreshable.ContainsKey(topic.Key))
            ? outbound.Refreshable.Where(r => !topics.Contains(Topic.Connect(r.Key))).ToDictionary(StringComparer.Ordinal)
            : outbound.Refreshable;
        Topic[] intentions = [.. IntentionsTranslator.Topics(service)];
        var all = new HashSet<Topic>(outbound.Topics);
        all.UnionWith(topics.Concat(intentions));
        return outbound with
        {
            Resources = resources.Aggregate(outbound.Resources, (set, resource) => set.With(resource)),
            Topics = all,
            RefreshedTopics = [.. outbound.RefreshedTopics, .. intentions],
            Refreshable = refreshable,
            UsesDirectory = usesDirectory,
        };
    }

    /// <summary>Whether a transparent proxy still reaches the same services.</summary>
    internal static bool HasSameScope(ProxyTranslation previous, StateView view, ResourceCache cache) =>
        previous.Captured is not { } captured
        || (view.Ca is { } ca && cache.Scope(view, previous.Spec!, TrustDomain.ForCluster(ca.ClusterId)).Services.SequenceEqual(captured));

    /// <summary>
    /// Replaces a sidecar's intentions and the endpoints of the changed services, without looking at any other. Null if more than that has
    /// changed.
    /// </summary>
    internal static ProxyTranslation? Refresh(
        ProxyTranslation previous, IEnumerable<string> changed, StateView view, DiscoveryOptions options, ResourceCache cache,
        ReadAccess? access)
    {
        var visibility = new ServiceVisibility(view, previous.Service, access, options, cache);
        var resources = previous.Spec is null
            ? previous.Resources
            : previous.Resources.With(cache.Intentions(view, previous.Service, options.DefaultAllow));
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

    public static IEnumerable<Topic> RegistrationTopics(string node, string proxyId) =>
        [Topic.Proxy(node, proxyId), Topic.CaRoots, Topic.PeerRoots];
}
