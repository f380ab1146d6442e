using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.PeeringV1;

namespace Konsul.Mesh.Server.Features.Peerings;

/// <summary><c>/v1/peering*</c> and <c>/v1/exported-services</c>.</summary>
internal sealed class PeeringEndpoints(ServerContext server, StreamRegistry registry) : IEndpoints
{
    private static readonly RouteRule Reader = RouteRule.Read(AclResource.Peering, "");
    private static readonly RouteRule Writer = RouteRule.Write(AclResource.Peering, "");

    private readonly ReplicatedState _state = server.State;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/peering/token") { AllNamespaces = true }.Post(Writer, GenerateTokenAsync),
        new ApiRoute("/v1/peering/establish") { AllNamespaces = true }.Post(Writer, EstablishAsync),
        new ApiRoute("/v1/peering/", "Missing peering name") { AllNamespaces = true }.Get(Reader, ReadAsync).Delete(Writer, DeleteAsync),
        new ApiRoute("/v1/peerings") { AllNamespaces = true }.Get(Reader, ListAsync),
        new ApiRoute("/v1/exported-services") { AllNamespaces = true }.Get(RouteRule.Read(AclResource.Mesh, ""), ExportsAsync),
    ];

    private async Task GenerateTokenAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(PeeringRequest.Generate);
        await _state.BarrierAsync(context.Aborted);
        var token = new TokenBody { Secret = PeeringSecrets.Create(), Mesh = MeshMapping.Own(_state.View, server.Datacenter) };
        List<string> offered = [.. body.Addresses.IsEmpty ? OwnAddresses(context, token.Mesh) : body.Addresses];
        token.Addresses.AddRange(MeshMapping.Addresses(offered));
        if (offered.Select(MeshMapping.Canonical).OfType<string>().Except(token.Addresses).ToList() is [_, ..] omitted)
            context.Warn($"a token holds {MeshMapping.AddressLimits}, so it omits {DisplayText.Of(string.Join(", ", omitted), 512)}");
        var peering = await _state.EditPeeringAsync(body.PeerName, Offer, context.Aborted);
        token.PeeringId = peering!.Id;
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteString("PeeringToken", PeeringSecrets.Encode(token));
            w.WriteEndObject();
        });

        // An established peering keeps working until the new token is used.
        Peering Offer(Peering? stored)
        {
            var next = body.ApplyTo(stored, isDialer: false) with { TokenHash = PeeringSecrets.Hash(token.Secret) };
            return next.Mesh is null ? next with { State = PeeringState.Pending, Error = "" } : next;
        }
    }

    /// <summary>The mesh gateways if they relay to the servers, else the servers.</summary>
    private IEnumerable<string> OwnAddresses(ApiContext context, MeshInfo mesh)
    {
        if (server.Settings.Wan is not null)
        {
            return mesh.Gateways.Count > 0
                ? mesh.Gateways
                : throw new ApiException(503, "No mesh gateway is healthy: start one, or set ServerExternalAddresses");
        }

        if (_state.View.Config.Find(MeshConfig.KindWord, MeshConfig.KindWord) is MeshConfig { Peering.PeerThroughMeshGateways: true })
            throw ApiException.BadRequest("PeerThroughMeshGateways is set, so the servers must be started with --wan-addr");

        context.Warn("the peer must reach these servers' gRPC port; with --wan-addr it needs only the mesh gateways");
        return _state.View.Cluster.Servers.Select(member => member.GrpcAddress).Prepend(server.Identity.GrpcText);
    }

    private async Task EstablishAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(PeeringRequest.Establish);
        await _state.BarrierAsync(context.Aborted);
        var view = _state.View;
        var planned = body.ApplyTo(view.Peerings.Find(body.PeerName), isDialer: true);
        var token = PeeringSecrets.Decode(body.Token);
        var (mesh, secret) = (MeshMapping.Read(token.Mesh), PeeringSecrets.Create());

        // The token works once, so everything that can be checked here comes first.
        if (StateStore.Preview(view, [new SetPeering { Peering = Dialing(planned) }]).Result is { Success: false } refused)
            throw ReplicatedState.Refused(refused);

        var request =
            new EstablishRequest { PeeringId = planned.Id, StreamSecret = secret, Mesh = MeshMapping.Own(view, server.Datacenter) };
        mesh = await new PeeringClient(mesh, server.Time).EstablishAsync(token, request, server.Clients.Closing);
        await _state.EditPeeringAsync(
            body.PeerName, stored => Dialing(body.ApplyTo(stored, isDialer: true) with { Id = stored?.Id ?? planned.Id }),
            server.Clients.Closing);
        await context.JsonAsync("{}"u8.ToArray());

        Peering Dialing(Peering peering) =>
            PeeringWrites.Established(peering, token.PeeringId, secret, mesh) with { Addresses = MeshMapping.Addresses(token.Addresses) };
    }

    private async Task ReadAsync(ApiContext context)
    {
        var (view, write) = await QueryAsync(context);
        var peering = view.Peerings.Find(context.Parameter)
            ?? throw ApiException.NotFound($"Peering not found for \"{JsonValues.Shown(context.Parameter)}\"");
        await context.JsonAsync(w => write(w, peering));
    }

    private async Task ListAsync(ApiContext context)
    {
        var (view, write) = await QueryAsync(context);
        await context.JsonAsync(w => w.WriteList(view.Peerings.All, write));
    }

    private async Task<(StateView View, Action<Utf8JsonWriter, Peering> Write)> QueryAsync(ApiContext context)
    {
        var view = await server.Queries.ReadAsync(context, [Topic.Peerings], v => new BlockingResult<StateView>(v.Peerings.Index, v));
        var streams = await registry.StreamsAsync(context.Aborted);
        return (view, (w, peering) => PeeringResponse.Write(w, peering, view, streams.GetValueOrDefault(peering.Session), context.Sees));
    }

    private async Task DeleteAsync(ApiContext context)
    {
        await _state.ProposeAsync(new DeletePeering { Name = context.Parameter }, context.Aborted);
        await context.EmptyAsync();
    }

    private async Task ExportsAsync(ApiContext context)
    {
        var view =
            await server.Queries.ReadAsync(context, ServiceExports.Topics, v => new BlockingResult<StateView>(ServiceExports.Index(v), v));
        var exports =
            from peer in (view.Config.Exports()?.Grants() ?? []).Select(grant => grant.Peer).Distinct().Order(StringComparer.Ordinal)
            from service in ServiceExports.To(view, peer)
            where view.Config.Exports()!.GrantedBy(service).Any() || context.Sees.Service(service)
            group peer by service;
        await context.JsonAsync(writer => writer.WriteList(exports.OrderBy(e => e.Key, StringComparer.Ordinal), (w, export) =>
        {
            w.WriteStartObject();
            w.WriteString("Service", QualifiedName.NameOf(export.Key));
            w.WriteNonEmpty("Namespace", CatalogName.Marker(QualifiedName.NamespaceOf(export.Key)) ?? "");
            w.WriteStartObject("Consumers");
            w.WriteStrings("Peers", export);
            w.WriteEndObject();
            w.WriteEndObject();
        }));
    }
}
