using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;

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
            return new("ProtocolConflict", $"{at}.protocol: {Describe(mixed)} has another protocol on this port");
        if (onPort.Find(rival => rival.Hostname == listener.Hostname) is { } same)
            return new("HostnameConflict", $"{at}.hostname: {Describe(same)} has the same host name and port");
        return null;

        // A status must not reveal another tenant's resources.
        string Describe(ListenerState rival) =>
            rival.Owner == listener.Owner ? $"listener {rival.Name}" : "a listener of the Gateway or of an older ListenerSet";
    }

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
