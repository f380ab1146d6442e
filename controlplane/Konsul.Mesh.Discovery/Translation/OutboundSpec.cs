using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>The registration fields that determine a sidecar's outbound configuration. Usually equal across a service.</summary>
/// <param name="Service">The service that the sidecar stands for.</param>
/// <param name="IsPod">Whether it runs in a Kubernetes pod.</param>
/// <param name="Captures">Whether it is a transparent proxy.</param>
/// <param name="GatewayMode">The mesh gateway mode of the whole registration; empty if unset.</param>
/// <param name="Upstreams">Its usable upstreams.</param>
internal sealed record OutboundSpec(
    string Service, bool IsPod, bool Captures, string GatewayMode, OutboundSpec.Declared[] Upstreams, DiscoveryOptions Options)
{
    /// <summary>Set for every transparent proxy, because Destinations are not in the directory.</summary>
    public bool CapturesDestinations { get; init; }

    /// <summary>Whether captured services get host routes. A pod's sidecar finds them by address, but an xDS agent by name.</summary>
    public bool RoutesByHost => !IsPod || IsProxyless;

    /// <summary>It cannot declare upstreams, so its directory includes its own service.</summary>
    public bool IsProxyless { get; init; }

    /// <summary>
    /// A name that its app's library does not know goes to DNS. So its directory includes what its token can read in its own namespace, and
    /// a denied call is refused by its destination with the reason.
    /// </summary>
    public bool IsInProcess { get; init; }

    /// <summary>
    /// Whether its directory has the services that have no instance now. In a pod, DNS gives the address of the Kubernetes Service,
    /// which must keep working when that leaves the mesh.
    /// </summary>
    public bool ListsAbsent => IsInProcess && !IsPod;

    public static OutboundSpec Of(ProxyRegistration proxy, bool isPod, bool captures, DiscoveryOptions options)
    {
        var settings = ProxyConfigValues.Upstreams(proxy).ToList();
        var upstreams = proxy.Upstreams.Index().Where(u => UpstreamTarget.IsUsable(u.Item)).Select(u => new Declared(
            UpstreamTarget.Of(u.Item, options.Datacenter), u.Item.LocalBindAddress, u.Item.LocalBindPort,
            settings.ElementAtOrDefault(u.Index)));
        return new(proxy.DestinationServiceName, isPod, captures, ProxyConfigValues.MeshGatewayMode(proxy), [.. upstreams], options);
    }

    public bool Equals(OutboundSpec? other) =>
        other is not null && Upstreams.SequenceEqual(other.Upstreams) && Options == other.Options
        && CapturesDestinations == other.CapturesDestinations && IsProxyless == other.IsProxyless && IsInProcess == other.IsInProcess
        && (Service, IsPod, Captures, GatewayMode) == (other.Service, other.IsPod, other.Captures, other.GatewayMode);

    public override int GetHashCode() => HashCode.Combine(Service, Upstreams.Length, Upstreams.FirstOrDefault()?.Port);

    internal sealed record Declared(UpstreamTarget Target, string Address, int Port, UpstreamSettings? Settings);
}
