using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Dns;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Ca;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Links to other datacenters.</summary>
internal sealed class FederationModule(ServerContext server, CaModule ca, AgentTokens tokens)
{
    public DatacenterLinks Links { get; } = server.Own(new DatacenterLinks(
        server.Settings, server.State, server.Security, ca.Certificate, tokens, server.Parts.Mesh.Datacenters, server.Time,
        server.Logger<DatacenterLinks>(), server.Clients.Closing));

    public void Map(BundlePropagation propagation, Func<IEnumerable<WanMember>> members, Func<DnsServer?> dns)
    {
        var (state, log) = (server.State, server.Logger<FederationEndpoints>());
        server.Acl.Primary = new PrimaryTokens(state, Links, server.Time);
        server.Map(
            new FederationEndpoints(state, server.Gate, server.Queries, Links.Prober, Links.Statuses, dns, server.Datacenter),
            new TrustEndpoints(state, Links, ca.Authority, propagation, members, server.Time, log),
            new OperatorEndpoints(state, Links, new Promotion(state, Links, server.Security, server.Time), log),
            new FeatureEndpoints(state, Links.Features));
    }
}
