using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.PeeringV1;

using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates an exported service: for the proxies that accept its calls, and for the peers.</summary>
public static class ExportTranslator
{
    /// <summary>The healthy instances come first. Checks, node metadata and proxy settings are left out: they may hold secrets.</summary>
    public static SharedService Share(StateView view, string service)
    {
        var catalog = view.Catalog;
        var lastResort = LastResort.Among(catalog, view.Rollouts, catalog.Instances(service)).Select(i => (i.Node, i.Id)).ToHashSet();
        var instances =
            from instance in catalog.Instances(service)
            where instance.Kind != ServiceKind.ConnectProxy
            let status = lastResort.Contains((instance.Node, instance.Id))
                ? CheckStatus.Warning
                : catalog.StatusOf(instance.Node, instance.Id)
            orderby status
            select new SharedInstance
            {
                Node = instance.Node,
                Id = instance.WithBareNames().Id,
                Address = instance.Address.Length > 0 ? instance.Address : catalog.Node(instance.Node)!.Address,
                Port = (uint)instance.Port,
                Status = (uint)status,
                Weight = (uint)Math.Clamp(instance.WeightWhen(status), 0, ushort.MaxValue),
                Tags = { instance.Tags },
                Meta = { instance.Meta },
            };

        var endpoints = EndpointsTranslator.ForPeers(EndpointsOf(view, service))
            .OrderBy(e => e.IsSilent).Select(e => e with { Pod = null, DirectPort = 0, SecondaryAddress = "" });
        var proxy = catalog.ConnectInstances(service).Select(i => i.Proxy).FirstOrDefault(p => p is { Protocol: not ServiceProtocol.Auto });
        return new SharedService
        {
            Name = service,
            Protocol = ProtocolMapping.ToWire(InboundSettings.ProtocolOf(view.Config, proxy ?? new() { DestinationServiceName = service })),
            Instances = { instances },
            Endpoints = EndpointsMapping.ToWire(endpoints),
        };
    }

    /// <summary>Whether a peer that may use the service is told of a healthy endpoint.</summary>
    public static bool HasHealthyEndpoint(StateView view, string service) => EndpointsOf(view, service).Any(EndpointsTranslator.IsHealthy);

    /// <summary>Lets the peers of each of a listener's services connect to it.</summary>
    /// <param name="topics">Receives what the result depends on.</param>
    internal static void Admit(
        Wire.V1.Listener listener,
        IEnumerable<string> services, StateView view, string datacenter, TrustDomain domain, HashSet<Topic> topics)
    {
        foreach (var service in services.Distinct())
        {
            topics.UnionWith(ExportTopics.Of(service));
            foreach (var peer in ServiceExports.ConsumersOf(view, service))
                listener.Exports.Add(
                    new Wire.V1.Listener.Types.Export { Sni = ServiceSni.ForService(service, datacenter, domain), Peer = peer });
        }
    }

    /// <summary>Those of the default subset. A Connect-native app does not get the peers' roots.</summary>
    private static IReadOnlyList<Endpoint> EndpointsOf(StateView view, string service)
    {
        var resolver = view.Config.Resolver(service);
        var subset = resolver?.Subsets.GetValueOrDefault(resolver.DefaultSubset);
        return EndpointsTranslator.Translate(view, service, subset, instance => !instance.ConnectNative && !instance.IsProxyless());
    }
}
