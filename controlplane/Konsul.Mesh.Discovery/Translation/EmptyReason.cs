using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Why a cluster has no ready endpoint. Proxies put these texts in their 503 responses, so they name nothing.</summary>
public static class EmptyReason
{
    public const string NotRegistered = "the service is not registered";
    public const string Unreadable = "no instance is registered that this proxy's ACL token may read";
    public const string NoSidecar = "its instances have no sidecar";
    public const string NoReadableSidecar = "its instances have no sidecar that this proxy's ACL token may read";
    public const string CallerOnly = "its sidecars have no service port, so it only calls others";
    public const string SidecarsDown = "its sidecars are down or cannot reach the servers";
    public const string Unhealthy = "every instance fails a health check";
    public const string Held = "its instances are held until their version is released";
    public const string NotSelected = "its Kubernetes Service selects no pod";
    public const string EmptySubset = "no healthy instance is in this subset";
    public const string NoGateway = "no healthy terminating gateway links this Destination";
    public const string NoPeering = "the peering is not established";
    public const string NotExported = "the peer does not export this service";
    public const string NoneAtPeer = "the peer has no healthy instance with a sidecar";
    public const string NoPeerGateway = "the peer has no mesh gateway";
    public const string NoLocalGateway = "the mode is local, and no local mesh gateway is healthy";
    public const string Unverified = "the mode is local, and the servers have not reached the peer's servers through its mesh gateways";
    public const string NoPort = "no instance has an address, a port and a weight";

    /// <param name="target">In this datacenter, without a ready endpoint.</param>
    /// <param name="sees">The instances that the proxy may know of; null for all. The result reveals nothing about others.</param>
    internal static string Of(StateView view, ClusterTarget target, Func<ServiceInstance, bool>? sees)
    {
        var (catalog, isVisible) = (view.Catalog, sees ?? (static _ => true));
        var proxies = EndpointsTranslator.Instances(view, target.Service).Where(isVisible).ToList();
        if ((sees is null || proxies.Count > 0) && Destinations.Contains(view, target.Service)) return NoGateway;
        var hasUnselected = proxies.RemoveAll(one => catalog.StandingOf(one) == Standing.Unselected) > 0;
        if (proxies.Count == 0)
        {
            var hasInstances = catalog.Instances(target.Service).Any(i => isVisible(i) && catalog.StandingOf(i) != Standing.Unselected);
            return hasInstances ? (sees is null ? NoSidecar : NoReadableSidecar)
                : hasUnselected ? NotSelected
                : sees is null ? NotRegistered : Unreadable;
        }

        if (proxies.TrueForAll(p => p.Kind == ServiceKind.TerminatingGateway)
            && EndpointsTranslator.IsExternalServiceDown(view, target.Service))
        {
            return catalog.Instances(target.Service).Where(isVisible).All(IsCritical) ? Unhealthy : NoPort;
        }

        if (proxies.TrueForAll(proxy => proxy.IsCallerOnly()))
            return CallerOnly;
        if (!target.IsWhole && EndpointsTranslator.Of(view, proxies).Any(EndpointsTranslator.IsHealthy))
            return EmptySubset;
        if (proxies.Exists(one => catalog.StandingOf(one) == Standing.Held))
            return Held;
        return proxies.TrueForAll(IsDisconnected) ? SidecarsDown : proxies.TrueForAll(IsCritical) ? Unhealthy : NoPort;

        bool IsDisconnected(ServiceInstance proxy) => catalog.StandingOf(proxy) == Standing.Silent
            || catalog.ChecksOf(proxy.Node, proxy.Id).Any(c => c is { Type: LivenessChecks.SidecarType, Status: CheckStatus.Critical });

        bool IsCritical(ServiceInstance proxy) => catalog.StatusOf(proxy.Node, proxy.Id) == CheckStatus.Critical
            || (proxy.Proxy is { DestinationServiceId: { Length: > 0 } app } && catalog.StatusOf(proxy.Node, app) == CheckStatus.Critical);
    }
}
