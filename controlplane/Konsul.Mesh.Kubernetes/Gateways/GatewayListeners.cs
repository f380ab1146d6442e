using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>Collects the listeners of one Gateway and of its ListenerSets.</summary>
internal sealed class GatewayListeners(GatewayState gateway, GatewayCertificates certificates, ResourceCache<V1Namespace> namespaces)
{
    /// <param name="sets">The ListenerSets that name the Gateway.</param>
    /// <exception cref="SpecException">The Gateway is invalid.</exception>
    public void Read(SpecNode spec, IEnumerable<CustomResource> sets)
    {
        var frontend = spec["tls"]["frontend"];
        Add(gateway.Resource, spec, frontend);

        var allows = NamespaceFilter.Read(
            spec["allowedListeners"].Only("namespaces")["namespaces"], gateway.Namespace, "None", "Same", "All", "Selector");
        foreach (var set in sets.OrderBy(s => s.CreationTimestamp()).ThenBy(s => $"{s.Namespace()}/{s.Name()}", StringComparer.Ordinal))
        {
            var isAllowed = allows(set.Namespace(), namespaces.Get("", set.Namespace()));
            gateway.Sets.Add(isAllowed ? ReadSet(set, frontend) : new(set, [], NotAllowed(set)));
        }

        foreach (var onPort in gateway.Listeners.Where(listener => listener is { IsAccepted: true, IsTls: true }).GroupBy(l => l.Port))
            MarkOverlaps(onPort.ToDictionary(listener => listener.Hostname));
        if (!gateway.Listeners.Exists(listener => listener.IsAccepted))
            throw new SpecException("spec.listeners", "no listener is accepted; see status.listeners", "ListenersNotValid");
    }

    private static Problem NotAllowed(CustomResource set) =>
        new("NotAllowed", $"spec.parentRef: the allowedListeners of the Gateway do not admit namespace {set.Namespace()}");

    private static Problem? ConflictOf(ListenerState listener, IEnumerable<ListenerState> rivals)
    {
        var onPort = rivals.Where(rival => rival != listener).ToList();
        var at = listener.Spec.Path;
        if (onPort.Find(rival => rival.Protocol != listener.Protocol && !(rival.IsTls && listener.IsTls)) is { } mixed)
            return new("ProtocolConflict", $"{at}.protocol: {Describe(mixed, listener)} has another protocol on this port");
        if (onPort.Find(rival => rival.Hostname == listener.Hostname) is { } same)
            return new("HostnameConflict", $"{at}.hostname: {Describe(same, listener)} has the same host name and port");
        return null;
    }

    /// <summary>A browser may reuse the connection of the wider listener for the other's host. That costs it a 421.</summary>
    private static void MarkOverlaps(Dictionary<string, ListenerState> byHostname)
    {
        foreach (var (hostname, listener) in byHostname)
        {
            foreach (var wider in HostPatterns.Wider(hostname).Select(byHostname.GetValueOrDefault).OfType<ListenerState>())
            {
                listener.Overlap ??= OverlapOf(listener, wider);
                wider.Overlap ??= OverlapOf(wider, listener);
            }
        }

        static Problem OverlapOf(ListenerState listener, ListenerState rival) =>
            new("OverlappingHostnames", $"{listener.Spec.Path}.hostname: {Describe(rival, listener)} takes some of the same names");
    }

    /// <summary>The status of <paramref name="listener"/> must not reveal another tenant's resources.</summary>
    private static string Describe(ListenerState rival, ListenerState listener) =>
        rival.Owner == listener.Owner ? $"listener {rival.Name}" : "a listener of the Gateway or of another ListenerSet";

    private ListenerSetState ReadSet(CustomResource set, SpecNode frontend)
    {
        try
        {
            return new(set, Add(set, new SpecNode(set.Spec, "spec").Only("parentRef", "listeners"), frontend));
        }
        catch (SpecException e)
        {
            return new(set, [], e.Problem with { Reason = "Invalid" });
        }
    }

    /// <summary>A listener loses against those that were added before. Of the resource's others, all that conflict lose.</summary>
    private List<ListenerState> Add(CustomResource owner, SpecNode spec, SpecNode frontend)
    {
        var isOfSet = owner != gateway.Resource;
        var own = spec["listeners"].Items.Select(item => new ListenerState(item, owner, isOfSet)).DistinctBy(l => l.Name).ToList();
        var valid = own.FindAll(listener => listener.Rejected is null);
        var earlier = gateway.Listeners.Where(listener => listener.IsAccepted).ToLookup(listener => listener.Port);
        foreach (var listener in valid)
            listener.Conflict = ConflictOf(listener, earlier[listener.Port]);

        var siblings = valid.Where(listener => listener.Conflict is null).ToLookup(listener => listener.Port);
        foreach (var listener in valid)
        {
            listener.Conflict ??= ConflictOf(listener, siblings[listener.Port]);
            try
            {
                if (listener.TerminatesTls)
                    certificates.Read(listener, frontend);
            }
            catch (SpecException e)
            {
                listener.Rejected = e.Problem;
            }
        }

        gateway.Listeners.AddRange(own);
        return own;
    }
}
