using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.State.Queries;

/// <summary>The services that the Destination of a service-defaults entry defines.</summary>
public static class Destinations
{
    /// <summary>A registered service keeps its instances, whatever its entry says.</summary>
    public static bool Contains(StateView view, string service) =>
        view.Config.Defaults(service)?.Destination is not null && !IsRegistered(view, service);

    public static DestinationModel? Find(StateView view, string service) =>
        view.Config.Defaults(service)?.Destination is { } found && !IsRegistered(view, service) ? new(found.Addresses, found.Port) : null;

    /// <summary>The entries with a Destination that a gateway's link names, registered or not.</summary>
    public static IEnumerable<string> DeclaredFor(StateView view, string link) =>
        from entry in Intention.IsWildcard(link) ? view.Config.OfKind(ServiceDefaults.KindWord) : [view.Config.Defaults(link)!]
        where entry is ServiceDefaults { Destination: not null } && (entry.Name == link || Intention.Covers(link, entry.Name))
        select entry.Name;

    internal static bool IsRegistered(StateView view, string service) =>
        view.Catalog.HasService(service) || view.Catalog.IsMeshService(service);
}
