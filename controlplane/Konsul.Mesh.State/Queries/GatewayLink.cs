using System.Collections.Immutable;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.State.Queries;

/// <summary>A service that a gateway's config entry leads to.</summary>
/// <param name="Gateway">The gateway's service name.</param>
/// <param name="Kind">The kind of the config entry, which is also the gateway's.</param>
/// <param name="Service">The service's name; the entry may have a wildcard for its namespace.</param>
public sealed record GatewayLink(string Gateway, string Kind, string Service)
{
    /// <summary>The ingress listener's port; 0 for other gateways.</summary>
    public int Port { get; init; }

    public string Protocol { get; init; } = "";

    public ImmutableArray<string> Hosts { get; init; } = [];

    /// <summary>A terminating gateway's settings for the service.</summary>
    public LinkedService? Outside { get; init; }

    public bool FromWildcard { get; init; }

    /// <summary>All services behind a gateway, explicitly named ones first.</summary>
    public static IEnumerable<GatewayLink> Of(StateView view, string gateway)
    {
        var outside = (view.Config.Find(TerminatingGateway.KindWord, gateway) as TerminatingGateway)?.Services ?? [];
        List<GatewayLink> links =
        [
            .. outside.Select(s => new GatewayLink(gateway, TerminatingGateway.KindWord, s.Name) { Outside = s }),
            .. view.Config.Find(IngressGateway.KindWord, gateway) is IngressGateway ingress ? Of(ingress) : [],
        ];
        var named = links.Select(l => (l.Port, l.Service)).ToHashSet();
        return links.Where(l => !Intention.IsWildcard(l.Service)).Concat(
            from any in links
            where Intention.IsWildcard(any.Service)
            from service in view.Catalog.Services()
            where Intention.Covers(any.Service, service.Name)
            where !named.Contains((any.Port, service.Name)) && IsApplication(view, service.Name) && (any.Outside is null || IsOutside(view, service.Name))
            select any with { Service = service.Name, FromWildcard = true }).Concat(
            from any in links
            where any.Outside is not null && Intention.IsWildcard(any.Service)
            from service in Destinations.DeclaredFor(view, any.Service)
            where !named.Contains((0, service)) && Destinations.Contains(view, service)
            select any with { Service = service, FromWildcard = true });
    }

    /// <summary>The instances of ingress gateways that lead to a service.</summary>
    public static IEnumerable<ServiceInstance> IngressTo(StateView view, string service) =>
        view.Catalog.AllInstances.Where(i => i.Kind == ServiceKind.IngressGateway && Leads(view, i, service));

    /// <summary>Whether a config entry links an ingress gateway to a service. Its upstreams, which a tenant sets, do not count.</summary>
    public static bool Leads(StateView view, ServiceInstance gateway, string service) =>
        Of(view, gateway.Name).Any(l => l.Kind == IngressGateway.KindWord && Is(l.Service, service));

    /// <summary>The terminating gateway instances that accept mTLS for an external service.</summary>
    public static IEnumerable<ServiceInstance> TerminatingInstances(StateView view, string service) =>
        from gateway in GatewaysTo(view, service)
        from instance in view.Catalog.Instances(gateway)
        where instance.Kind == ServiceKind.TerminatingGateway
        select instance;

    /// <summary>The index of the last possible change to <see cref="TerminatingInstances"/> or their health.</summary>
    public static ulong TerminatingInstancesIndex(StateView view, string service) =>
        GatewaysTo(view, service).Select(view.Catalog.ServiceIndex).Append(view.Config.IndexOf(TerminatingGateway.KindWord))
            .Append(Destinations.IsRegistered(view, service) ? 0 : view.Config.IndexOf(ServiceDefaults.KindWord)).Max();

    /// <summary>The terminating gateways that link a service.</summary>
    public static IEnumerable<string> GatewaysTo(StateView view, string service) =>
        from gateway in view.Config.OfKind(TerminatingGateway.KindWord).OfType<TerminatingGateway>()
        where gateway.Services.Any(s => s.Name == service || (Intention.Covers(s.Name, service)
                && ((IsApplication(view, service) && IsOutside(view, service)) || Destinations.Contains(view, service))))
        select gateway.Name;

    /// <summary>Wildcards do not cover services that have their own sidecars.</summary>
    private static bool IsOutside(StateView view, string service) => !view.Catalog.ConnectInstances(service).Any();

    private static bool Is(string name, string other) => name.Equals(other, StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<GatewayLink> Of(IngressGateway gateway) =>
        from listener in gateway.Listeners
        from service in listener.Services
        select new GatewayLink(gateway.Name, IngressGateway.KindWord, service.Name)
        {
            Port = listener.Port,
            Protocol = listener.Protocol.Length > 0 ? listener.Protocol : "tcp",
            Hosts = service.Hosts,
        };

    private static bool IsApplication(StateView view, string service) =>
        service != Names.ServerService && view.Catalog.Instances(service).Any(i => i.Kind == ServiceKind.Typical);
}
