using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.ConfigEntries;

/// <summary><c>/v1/discovery-chain/:service</c>: a service's compiled routing.</summary>
internal sealed class DiscoveryChainEndpoints(BlockingQueries queries, ApiSettings settings) : IEndpoints
{
    private static readonly string[] Kinds =
        [ProxyDefaults.KindWord, ServiceDefaults.KindWord, ServiceRouter.KindWord, ServiceSplitter.KindWord, ServiceResolver.KindWord];

    private static readonly Topic[] Topics = [.. Kinds.Select(Topic.ConfigEntries)];

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/discovery-chain/", "Missing chain name") { AllNamespaces = true }
            .Get(RouteRule.Read(AclResource.Service), c => ChainAsync(c, new DiscoveryChainRequest()))
            .Post(RouteRule.Read(AclResource.Service), async c => await ChainAsync(c, await c.DecodeAsync(DiscoveryChainRequest.Shape))),
    ];

    private async Task ChainAsync(ApiContext context, DiscoveryChainRequest body)
    {
        if (Names.CheckName(context.Parameter) is { } wrong)
            throw ApiException.BadRequest($"Invalid service name \"{JsonValues.Shown(context.Parameter)}\": {wrong}");
        var service = context.Qualify(context.Parameter);
        var datacenter = context.Query.Value("compile-dc") is { Length: > 0 } asked ? asked : settings.Datacenter;
        if (Names.CheckName(datacenter) is { } bad)
            throw ApiException.BadRequest($"Invalid datacenter \"{JsonValues.Shown(datacenter)}\": {bad}");
        var (chain, address, manual) = await queries.ReadAsync(context, Topics, view =>
        {
            var request = new ChainRequest
            {
                Service = service,
                Datacenter = datacenter,
                TrustDomain = view.Ca is { } ca ? TrustDomain.ForCluster(ca.ClusterId).Name : "",
                OverrideProtocol = body.Protocol,
                OverrideConnectTimeout = body.ConnectTimeout,
                OverrideMeshGateway = body.MeshGateway.Mode,
            };
            var made = (Compile(view.Config, request), VirtualServices.AddressOf(view, service), view.Catalog.ManualAddresses(service));
            return new BlockingResult<(DiscoveryChain, IPAddress?, ImmutableArray<string>)>(Kinds.Max(view.Config.IndexOf), made);
        });
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WritePropertyName("Chain");
            DiscoveryChainResponse.Write(w, chain, address, manual);
            w.WriteEndObject();
        });
    }

    private static DiscoveryChain Compile(IConfigEntrySet entries, ChainRequest request)
    {
        try
        {
            return ChainCompiler.Compile(entries, request);
        }
        catch (ChainException e)
        {
            throw ApiException.Failed(e.Message);
        }
    }
}
