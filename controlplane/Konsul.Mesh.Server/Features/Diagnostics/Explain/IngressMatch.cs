using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>How an ingress gateway's listener takes a request for one service.</summary>
/// <param name="Listener">The one that the path starts at.</param>
/// <param name="Authority">The request's Host header.</param>
/// <param name="Host">Null if the authority leads to another service, or to none.</param>
internal sealed record IngressMatch(IngressPort Listener, string Authority, IngressHost? Host)
{
    public bool IsForAnotherBackend { get; private init; }

    /// <summary>Null for a gateway without attached routes; see <see cref="GatewayMatch.RulesOfHost"/>.</summary>
    public IReadOnlyList<RouteRule>? RulesOfHost { get; private init; }

    /// <param name="authority">Null assumes the service's first host.</param>
    /// <returns>Null if no listener serves the path.</returns>
    public static IngressMatch? Of(IEnumerable<IngressPort> listeners, UpstreamPath path, string? authority)
    {
        if (listeners.FirstOrDefault(l => l.Port == path.IngressPort) is not { } listener
            || listener.Hosts.FirstOrDefault(h => h.Cluster == path.Clusters[0].Name) is not { } first)
        {
            return null;
        }

        var found = authority is null || listener.Protocol == ServiceProtocol.Tcp
            ? first
            : new HostTable<IngressHost>(listener.Hosts.ToDictionary(h => h.Host))
                .Find(HostName.Of(authority), HostName.PortOf(authority, listener.Tls is not null));
        return new IngressMatch(listener, authority ?? first.Host, found?.Cluster == first.Cluster ? found : null);
    }

    /// <summary>The same for a backend of the gateway's attached routes, with the path of the rule that takes the request.</summary>
    public static (UpstreamPath, IngressMatch) OfRoutes(
        UpstreamResolver resolver, ServiceInstance gateway, UpstreamPath backend, CallQuery query)
    {
        var isDescribed = query.IsExact || query.Target.Length > 0;
        if (resolver.Routes(gateway).Find(backend, query.Host, isDescribed ? RequestAt : null) is not { } found)
            return (backend with { Listener = "the Gateway" }, new(resolver.Listeners(gateway)[0], query.Host!, null));

        var match = new IngressMatch(found.Port, found.Authority, found.Port.Hosts[0])
        {
            IsForAnotherBackend = !found.Path.Rules[0].Shares.Any(share => backend.Clusters.Any(c => c.Name == share.Cluster)),
            RulesOfHost = found.RulesOfHost,
        };
        return (found.Path, match);

        IRoutedRequest RequestAt(IngressPort listener, string host) => SimulatedRequest.Of(query, host)
            .Normalize(resolver.Normalizer, gateway.Name)
            .Over(listener.Tls is null ? "http" : "https").Http;
    }
}
