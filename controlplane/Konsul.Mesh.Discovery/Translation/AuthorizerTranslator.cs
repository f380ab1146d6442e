using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Gives a proxy the clusters of the authorizers that its checks name, as if they were upstreams.</summary>
/// <param name="caller">The service that the proxy stands for.</param>
internal sealed class AuthorizerTranslator(
    StateView view, string caller, TrustDomain domain, DiscoveryOptions options, ResourceCache cache)
{
    /// <returns>The routes by which the proxy finds the clusters.</returns>
    public List<EncodedResource> Reach(IEnumerable<ExternalCheck> checks, ReachableServices reached, string gatewayMode = "")
    {
        List<EncodedResource> routes = [];
        foreach (var check in checks.Where(c => c.Service.Length > 0))
        {
            var chain = ChainOf(check, gatewayMode);
            reached.Add(chain, chain.ProtocolWith(cache.Facts(view, check.Service).Protocol));
            routes.Add(cache.Route(new Route(check.RouteHost, chain.Cluster)));
        }

        return routes;
    }

    /// <summary>A terminating gateway runs only the checks of proxy-defaults.</summary>
    public ProxyTranslation AddTo(ProxyTranslation terminating, ReadAccess? access, RemoteView remote)
    {
        var checks = ExternalCheckReader.Of(view.Config.ProxyDefaults()).Where(c => !c.IsForGateways && c.Service.Length > 0).ToList();
        if (checks.Count == 0)
            return terminating;

        var reached = new ReachableServices(caller, new ServiceVisibility(view, caller, access, options, cache));
        var own = ResourceKinds.InOrder.SelectMany(type => terminating.Resources.Of(type).Values);
        var linked = terminating.Resources.Of(Wire.V1.ResourceType.Cluster);

        // An authorizer behind this gateway would need the cluster name that its external instances have.
        var routes = Reach(checks.Where(c => !ChainOf(c, "").Clusters.Any(target => linked.ContainsKey(target.Name))), reached);
        var topics = terminating.Topics.Concat(checks.SelectMany(c => ChainOf(c, "").Entries.Topics));
        return reached.Complete([.. own, .. routes], [.. topics], view, domain, options, cache, remote);
    }

    private UpstreamChain ChainOf(ExternalCheck check, string gatewayMode)
    {
        var target = UpstreamTarget.Of(check.Service, options.Datacenter);
        return cache.Chain(view, ClusterRules.Of(view.Config, caller, check.Service).Complete(target, gatewayMode), domain);
    }
}
