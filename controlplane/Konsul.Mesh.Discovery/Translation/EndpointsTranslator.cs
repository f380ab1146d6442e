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

/// <summary>Which instances of a service may get traffic: what accepts mTLS for it, and none of whose checks is critical.</summary>
internal static class EndpointsTranslator
{
    /// <summary>What the result depends on.</summary>
    public static IEnumerable<Topic> Topics(string service) => [Topic.Connect(service), Topic.Service(service)];

    /// <summary>Equal stamps, equal result. The app's instances count too: a sidecar is only as healthy as what it stands for.</summary>
    public static ulong Stamp(StateView view, string service) =>
        Math.Max(GatewayLink.WaysOutIndex(view, service), Math.Max(view.Catalog.ConnectIndex(service), view.Catalog.ServiceIndex(service)));

    public static IEnumerable<ServiceInstance> Instances(StateView view, string service) =>
        view.Catalog.ConnectInstances(service).Concat(GatewayLink.WaysOut(view, service));

    /// <summary>Includes the pods that are not ready, as <see cref="Endpoint.IsDirectOnly"/>.</summary>
    /// <param name="view">The state.</param>
    /// <param name="service">Whose instances.</param>
    /// <param name="subset">Which of them; null for all.</param>
    /// <param name="sees">Leaves out more.</param>
    /// <param name="isDialedDirectly">Whether callers may name one by its own address.</param>
    /// <param name="memo">What is known from earlier states.</param>
    public static IReadOnlyList<Endpoint> Translate(
        StateView view, string service, ServiceSubset? subset = null, Func<ServiceInstance, bool>? sees = null, bool isDialedDirectly = false, EndpointMemo? memo = null)
    {
        var instances = Instances(view, service);
        subset ??= new ServiceSubset();
        return Of(view, instances.Where(i => sees is null || sees(i)), new SubsetFilter(subset), isDialedDirectly, isDialedDirectly || subset != new ServiceSubset() ? null : memo);
    }

    /// <summary>Where a terminating gateway finds a service: its instances themselves.</summary>
    public static IReadOnlyList<Endpoint> Outside(StateView view, string service, Func<ServiceInstance, bool>? sees) => Of(
        view, view.Catalog.Instances(service).Where(i => i.Kind == ServiceKind.Typical && (sees is null || sees(i))), new SubsetFilter(new ServiceSubset()), false, null);

    /// <summary>Those of any instances that may get traffic.</summary>
    public static IReadOnlyList<Endpoint> Of(StateView view, IEnumerable<ServiceInstance> instances) =>
        Of(view, instances, new SubsetFilter(new ServiceSubset()), false, null);

    /// <param name="memo">Only where all instances count, and for nothing but their mTLS ports.</param>
    private static List<Endpoint> Of(StateView view, IEnumerable<ServiceInstance> instances, SubsetFilter filter, bool isDialedDirectly, EndpointMemo? memo)
    {
        var endpoints = new List<Endpoint>();
        var ids = new HashSet<string>(StringComparer.Ordinal);
        foreach (var instance in instances)
        {
            var index = memo is null ? 0 : view.Catalog.NodeIndex(instance.Node);
            if (memo is null || !memo.TryFind(instance, index, out var endpoint))
            {
                endpoint = Of(view, instance, filter, isDialedDirectly);
                memo?.Keep(instance, index, endpoint);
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
        return endpoints;
    }

    /// <returns>Null for one that gets no traffic.</returns>
    private static Endpoint? Of(StateView view, ServiceInstance instance, SubsetFilter filter, bool isDialedDirectly)
    {
        var destination = instance.Proxy?.DestinationServiceId ?? "";
        var status = Status(view.Catalog, instance, destination);
        var weight = status == CheckStatus.Passing ? instance.PassingWeight : instance.WarningWeight;
        var node = view.Catalog.Node(instance.Node);
        var address = instance.Address.Length > 0 ? instance.Address : node?.Address ?? "";
        var (isPod, isReady) = (PodRecords.IsOnPod(view.Catalog, instance), status != CheckStatus.Critical && weight >= 1);
        if (!(isReady || (isPod && address != PodRecords.NoAddress)) || address.Length == 0 || instance.Port == 0
            || !PodRecords.Serves(view.Catalog, instance) || !filter.Takes(node, instance, status))
        {
            return null;
        }

        var place = LocalityTranslator.Of(view, instance);
        var id = $"{instance.Node}/{(destination.Length > 0 ? destination : instance.Id)}";
        var endpoint = new Endpoint(id, address, instance.Port, Math.Clamp(weight, 1, EndpointsMapping.MaxWeight))
        {
            Region = place.Region,
            Zone = place.Zone,
            DirectPort = isDialedDirectly ? view.Catalog.Instance(instance.Node, destination)?.Port ?? 0 : 0,
        };
        if (!isPod)
        {
            return endpoint;
        }

        var service = instance.Proxy!.DestinationServiceName;
        var identity = PodRecords.IdentityOf(view.Catalog, instance, service);
        return endpoint with
        {
            DirectPort = PodRecords.LocalPort(view.Catalog, instance),
            SecondaryAddress = node!.TaggedAddresses.GetValueOrDefault(address.Contains(':') ? "lan_ipv4" : "lan_ipv6") ?? "",
            IsDirectOnly = !isReady,
            Identities = identity == service ? "" : QualifiedName.NameOf(identity),
        };
    }

    private static CheckStatus Status(CatalogView catalog, ServiceInstance instance, string destination)
    {
        var checks = catalog.ChecksOf(instance.Node, instance.Id);

        // A sidecar that holds a stream is there, whatever became of the server through which it was registered.
        var isKnown = checks.Any(c => c.Type == LivenessChecks.SidecarType);
        var own = Worst(checks, isKnown);
        if (destination.Length == 0 || own == CheckStatus.Critical)
        {
            return own;
        }

        var app = Worst(catalog.ChecksOf(instance.Node, destination), isKnown);
        return app > own ? app : own;
    }

    private static CheckStatus Worst(IEnumerable<HealthCheck> checks, bool withoutNodeLiveness) => checks
        .Where(c => !withoutNodeLiveness || c.CheckId != LivenessChecks.NodeCheckId).Select(c => c.Status).DefaultIfEmpty(CheckStatus.Passing).Max();
}
