using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Which instances of a service may get traffic: those that accept mTLS for it and are not known to fail.</summary>
internal static class EndpointsTranslator
{
    /// <summary>The topics that the result depends on.</summary>
    public static IEnumerable<Topic> Topics(string service) => [Topic.Connect(service), Topic.Service(service)];

    /// <summary>Changes whenever the result may. Includes the app's instances, because a sidecar's health depends on its app's.</summary>
    public static ulong CacheVersion(StateView view, string service) =>
        Math.Max(GatewayLink.TerminatingInstancesIndex(view, service),
            Math.Max(view.Catalog.ConnectIndex(service), view.Catalog.ServiceIndex(service)));

    public static IEnumerable<ServiceInstance> Instances(StateView view, string service) =>
        view.Catalog.ConnectInstances(service).Concat(GatewayLink.TerminatingInstances(view, service));

    /// <summary>Includes the pods that are not ready or have no port, as <see cref="Endpoint.IsDirectOnly"/>.</summary>
    /// <param name="subset">Null for all instances.</param>
    /// <param name="sees">An additional ACL filter.</param>
    /// <param name="isDialedDirectly">Whether callers may name one by its own address.</param>
    /// <param name="endpointCache">Endpoints cached from earlier states.</param>
    public static IReadOnlyList<Endpoint> Translate(
        StateView view, string service, ServiceSubset? subset = null, Func<ServiceInstance, bool>? sees = null,
        bool isDialedDirectly = false, EndpointCache? endpointCache = null)
    {
        var instances = IsExternalServiceDown(view, service, subset) ? view.Catalog.ConnectInstances(service) : Instances(view, service);
        subset ??= new ServiceSubset();
        return Of(view, instances.Where(i => sees is null || sees(i)), new SubsetFilter(subset), isDialedDirectly,
            isDialedDirectly || subset != new ServiceSubset() ? null : endpointCache);
    }

    /// <summary>Whether an instance that has no app, such as a gateway, is not critical.</summary>
    public static bool IsUp(CatalogView catalog, ServiceInstance instance) =>
        Status(catalog, instance, destination: "", isSilent: false) != CheckStatus.Critical;

    /// <summary>Whether its terminating gateways have instances to call and none is healthy, so that callers must fail over.</summary>
    public static bool IsExternalServiceDown(StateView view, string service, ServiceSubset? subset = null) =>
        GatewayLink.TerminatingInstances(view, service).Any() && view.Catalog.Instances(service).Any()
            && Outside(view, service, null, subset).Count == 0;

    /// <summary>A terminating gateway's endpoints for a service: the plain instances.</summary>
    public static IReadOnlyList<Endpoint> Outside(
        StateView view, string service, Func<ServiceInstance, bool>? sees, ServiceSubset? subset = null) => Of(
        view, view.Catalog.Instances(service).Where(i => i.Kind == ServiceKind.Typical && (sees is null || sees(i))),
        new SubsetFilter(subset ?? new ServiceSubset()), false, null);

    /// <summary>The endpoints of the given instances that may get traffic. Silent ones are included only if there is no other.</summary>
    public static IReadOnlyList<Endpoint> Of(StateView view, IEnumerable<ServiceInstance> instances)
    {
        var endpoints = Of(view, instances, new SubsetFilter(new ServiceSubset()), false, null);
        endpoints.RemoveAll(e => e.IsHeld);
        return endpoints.Exists(IsHealthy) ? endpoints.FindAll(e => !e.IsSilent) : endpoints;
    }

    /// <summary>Adds the pods and addresses without a sidecar, unless a VM's sidecar or a terminating gateway may stand for them.</summary>
    public static IReadOnlyList<Endpoint> OfBackend(StateView view, ClusterTarget target)
    {
        var (catalog, meshed) = (view.Catalog, Translate(view, target.Service, target.Subset));
        if (target.Backend is not { } backend || !Instances(view, target.Service).All(i => PodRecords.IsOnPod(catalog, i)))
            return meshed;

        // Only the pod's own address counts, which the controller wrote.
        var pods = catalog.Instances(target.Service).Where(i => i.Address.Length == 0 && PodRecords.IsUnmeshed(catalog, i));
        var others = (target.IsWhole ? backend.Addresses : []).Select(IPEndPoint.Parse).Distinct()
            .Select(address => new Endpoint($"{address}", $"{address.Address}", address.Port, 1));
        var plain = Of(view, pods, new SubsetFilter(target.Subset), false, null).Concat(others);
        return [.. meshed.Concat(plain.Select(e => e with { IsPlaintext = true })).OrderBy(e => e.Id, StringComparer.Ordinal)];
    }

    /// <summary>The ready pods without a sidecar, with what kube-proxy's rules need to know of them.</summary>
    public static IReadOnlyList<Endpoint> OfUnmeshedPods(StateView view, string service) =>
    [
        .. from instance in view.Catalog.Instances(service)
           where instance.Address.Length == 0 && PodRecords.IsUnmeshed(view.Catalog, instance)
           from endpoint in Of(view, [instance])
           let node = view.Catalog.Node(instance.Node)!
           select endpoint with
           {
               IsPlaintext = true,
               SecondaryAddress = PodRecords.SecondaryAddress(node, endpoint.Address),
               Pod = PodRecords.EndpointOf(node, instance),
           },
    ];

    /// <summary>Other datacenters take no part in trials. They learn of held endpoints as a last resort, while none is healthy.</summary>
    public static IEnumerable<Endpoint> ForDatacenters(IReadOnlyList<Endpoint> endpoints)
    {
        var needsHeld = !endpoints.Any(IsHealthy);
        return endpoints.Where(e => !e.IsDirectOnly || (needsHeld && e.IsHeld)).Select(e => e with { TrialPercent = 0 });
    }

    /// <summary>A peering cannot say that an endpoint is held. So peers get those only if there is no other, and as silent ones.</summary>
    public static IEnumerable<Endpoint> ForPeers(IReadOnlyList<Endpoint> endpoints) => endpoints.Any(e => !e.IsDirectOnly)
        ? endpoints.Where(e => !e.IsDirectOnly)
        : endpoints.Where(e => e.IsHeld).Select(e => e with { IsDirectOnly = false, IsHeld = false, TrialPercent = 0, IsSilent = true });

    public static bool IsHealthy(Endpoint endpoint) => endpoint is { IsDirectOnly: false, IsSilent: false };

    /// <param name="endpointCache">Only valid without a subset filter or direct dialing.</param>
    private static List<Endpoint> Of(
        StateView view, IEnumerable<ServiceInstance> instances, SubsetFilter filter, bool isDialedDirectly, EndpointCache? endpointCache)
    {
        var endpoints = new List<Endpoint>();
        var ids = new HashSet<string>(StringComparer.Ordinal);
        foreach (var instance in instances)
        {
            var index = endpointCache is null ? 0 : view.Catalog.NodeIndex(instance.Node);
            if (endpointCache is null || !endpointCache.TryFind(instance, index, out var endpoint))
            {
                endpoint = Of(view, instance, filter, isDialedDirectly);
                endpointCache?.Keep(instance, index, endpoint);
            }

            if (endpoint is null)
            {
                continue;
            }

            if (!ids.Add(endpoint.Id))
            {
                endpoint = endpoint with { Id = $"{instance.Node}/{instance.Id}" };
                ids.Add(endpoint.Id);
            }

            endpoints.Add(endpoint);
        }

        endpoints.Sort((a, b) => string.CompareOrdinal(a.Id, b.Id));

        // Direct-only endpoints are not exported, so other datacenters and peers get the silent ones only while those are the majority.
        return endpoints.Count(e => e.IsSilent) is > 0 and var silent && silent <= endpoints.Count(IsHealthy)
            ? endpoints.ConvertAll(e => e.IsSilent ? e with { IsDirectOnly = true } : e)
            : endpoints;
    }

    /// <returns>Null for one that gets no traffic.</returns>
    private static Endpoint? Of(StateView view, ServiceInstance instance, SubsetFilter filter, bool isDialedDirectly)
    {
        var destination = instance.Proxy?.DestinationServiceId ?? "";
        var status = Status(view.Catalog, instance, destination, isSilent: false);
        var isSilent = status == CheckStatus.Critical && view.Catalog.StandingOf(instance) == Standing.Silent;
        status = isSilent ? Status(view.Catalog, instance, destination, isSilent) : status;
        var hasDefaultWeights = instance.WeightWhen(CheckStatus.Passing) == 1 && instance.WeightWhen(CheckStatus.Warning) == 1;
        var weighted = hasDefaultWeights && destination.Length > 0
            ? view.Catalog.Instance(instance.Node, destination) ?? instance
            : instance;
        var weight = weighted.WeightWhen(status);
        var node = view.Catalog.Node(instance.Node);
        var address = instance.Address.Length > 0 ? instance.Address : node?.Address ?? "";
        var (isPod, isReady) = (PodRecords.IsOnPod(view.Catalog, instance), status != CheckStatus.Critical && weight >= 1);
        var serves = PodRecords.Serves(view.Catalog, instance);
        if (!(isReady || (isPod && address != PodRecords.NoAddress)) || address.Length == 0 || instance.Port == 0
            || !(serves || PodRecords.AcceptsAnyPort(node!, instance)) || !filter.Takes(node, instance, status))
        {
            return null;
        }

        var place = LocalityTranslator.Of(view, instance);
        var id = $"{instance.Node}/{(destination.Length > 0 ? destination : instance.Id)}";
        var endpoint = new Endpoint(id, address, instance.Port, Math.Clamp(weight, 1, EndpointsMapping.MaxWeight))
        {
            Region = place.Region,
            Zone = place.Zone,
            IsSilent = isSilent,
            IsNative = instance.ConnectNative || instance.IsProxyless(),
            IsInProcess = instance.IsInProcess(),
            DirectPort = isDialedDirectly ? view.Catalog.Instance(instance.Node, destination)?.Port ?? 0 : 0,
        };
        if (isReady && serves && view.Catalog.HasHold(instance))
        {
            endpoint = Held(view, instance, endpoint);
        }

        if (!isPod)
        {
            return endpoint;
        }

        var service = instance.Proxy!.DestinationServiceName;
        var identity = PodRecords.IdentityOf(view.Catalog, instance, service);
        return endpoint with
        {
            DirectPort = serves ? PodRecords.LocalPort(view.Catalog, instance) : 0,
            SecondaryAddress = PodRecords.SecondaryAddress(node!, address),
            Pod = PodRecords.EndpointOf(node!, instance),
            IsDirectOnly = !isReady || !serves || endpoint.IsHeld,
            Identities = identity == service ? "" : QualifiedName.NameOf(identity),
        };
    }

    /// <summary>Direct-only, so that it gets calls only from the proxies that know of trials.</summary>
    private static Endpoint Held(StateView view, ServiceInstance instance, Endpoint endpoint)
    {
        var identity = PodRecords.IdentityOf(view.Catalog, instance, instance.Proxy?.DestinationServiceName ?? instance.QualifiedName);
        var trial = view.Rollouts.TrialOf(identity, instance.Version()!);
        return endpoint with { IsDirectOnly = true, IsHeld = true, TrialPercent = trial?.Plan.Percent ?? 0 };
    }

    /// <summary>The worst status of an instance and its app, apart from a hold. For a silent one, the worst that was reported.</summary>
    private static CheckStatus Status(CatalogView catalog, ServiceInstance instance, string destination, bool isSilent)
    {
        var own = catalog.ChecksOf(instance.Node, instance.Id);

        // A sidecar's stream shows that it is alive, whatever became of the server or agent through which it was registered.
        var hasStreamCheck = own.Any(c => c.Type == LivenessChecks.SidecarType);
        return own.Concat(destination.Length > 0 ? catalog.ChecksOf(instance.Node, destination) : [])
            .Where(c => !(hasStreamCheck && c.CheckId == LivenessChecks.NodeCheckId) && !(isSilent && c.Status == CheckStatus.Critical))
            .Where(c => !(c.IsHold() && instance.IsGuarded()))
            .Select(c => c.Status).DefaultIfEmpty(CheckStatus.Passing).Max();
    }
}
