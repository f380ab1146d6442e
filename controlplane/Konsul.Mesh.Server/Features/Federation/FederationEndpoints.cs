using System.Security.Cryptography;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Dns;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Http.Blocking;
using Konsul.Mesh.Server.Json;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Federation;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary><c>/v1/internal/federation/*</c>: what servers of different datacenters ask each other.</summary>
internal sealed class FederationEndpoints(
    ReplicatedState state, BlockingQueries queries, CaManager authority, DatacenterProber greeter, TrustProof proof, Func<DnsServer?> names, ServerIdentity identity, TimeProvider time,
    ILogger<FederationEndpoints> log) : IEndpoints
{
    /// <summary>How old a question can be, and how far apart the clocks of two datacenters.</summary>
    private const long MostSecondsApart = 300;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(DatacenterProber.Path) { StaysHere = true }.Post(RouteRule.Server, GreetAsync),
        new ApiRoute(PrimaryCaClient.Path) { StaysHere = true }.Post(RouteRule.Open, TrustAsync),
        new ApiRoute(DatacenterLinks.NamesPath) { StaysHere = true }.Post(RouteRule.Server, NamesAsync),
        new ApiRoute(PrimaryReplicator.Path) { StaysHere = true }.Get(RouteRule.Server, RecordsAsync),
        new ApiRoute(RemoteServices.Path) { StaysHere = true }.Get(RouteRule.Server, EndpointsAsync),
    ];

    private async Task GreetAsync(ApiContext context)
    {
        var greeting = await context.BodyAsync().ConfigureAwait(false);
        try
        {
            greeter.Take(context.Peer, greeting.Span);
        }
        catch (InvalidDataException e)
        {
            throw ApiException.BadRequest(e.Message);
        }

        await context.BytesAsync(200, "text/plain; charset=utf-8", greeter.Write()).ConfigureAwait(false);
    }

    private async Task TrustAsync(ApiContext context)
    {
        var question = await context.BodyAsync().ConfigureAwait(false);
        if (!context.Http.Request.IsHttps || !proof.Holds(context.Http, question.Span))
            throw new ApiException(403,
                "the servers of both datacenters need the same --join-token, unless they connect over loopback without ACLs");
        var asker = TrustRequest.Shape.Decode(question.Span);
        if (Math.Abs(time.GetUtcNow().ToUnixTimeSeconds() - (decimal)asker.AskedAt) > MostSecondsApart)
            throw new ApiException(403,
                $"the request has expired, or the datacenters' clocks differ by more than {MostSecondsApart} seconds");
        if (identity.Datacenter != identity.PrimaryDatacenter)
            throw ApiException.BadRequest(
                $"datacenter {identity.Datacenter} is not the primary datacenter; the primary is {identity.PrimaryDatacenter}");
        if (asker.Datacenter == identity.Datacenter || Names.CheckName(asker.Datacenter) is not null)
            throw ApiException.BadRequest($"\"{JsonValues.Shown(asker.Datacenter)}\" is not a valid name for a secondary datacenter");
        await state.BarrierAsync(context.Aborted).ConfigureAwait(false);
        var signer = authority.Authority;
        if (state.View.Ca is not { } ca || !signer.Root.Certificate.Span.SequenceEqual(ca.Active.Certificate.Span))
            throw ApiException.Failed("this server has not loaded the active CA root yet");

        var answer = context.Render(new PrimaryTrust
        {
            ClusterId = ca.ClusterId,
            Roots = [.. ca.Roots.Select(r => r.Certificate.ToArray())],
            CrossSigned = asker.Root.IsEmpty ? default : Vouch(signer, asker),
        }.Write);
        context.Http.Response.Headers[TrustProof.Header] = proof.OfAnswer(context.Http.Request.Headers[TrustProof.Header].ToString(), answer.Span);
        await context.BytesAsync(200, "application/json", answer).ConfigureAwait(false);
    }

    private ReadOnlyMemory<byte> Vouch(CertificateAuthority signer, TrustRequest asker)
    {
        try
        {
            var made = signer.CrossSign(asker.Root, asker.Datacenter, time.GetUtcNow());
            log.LogInformation(
                "Cross-signed root {RootId} of datacenter {Datacenter}", RootDescription.FromDer(asker.Root.Span).Id, asker.Datacenter);
            return made;
        }
        catch (CryptographicException e)
        {
            throw ApiException.BadRequest(e.Message);
        }
    }

    private async Task NamesAsync(ApiContext context)
    {
        var query = await context.BodyAsync().ConfigureAwait(false);
        var answer = names()?.Answer(query.Span) ?? throw ApiException.Failed("this server cannot resolve the DNS query");
        await context.BytesAsync(200, "application/dns-message", answer).ConfigureAwait(false);
    }

    private async Task RecordsAsync(ApiContext context)
    {
        var view = await queries.ReadAsync(context, ReplicatedRecords.Topics, view =>
            new BlockingResult<StateView>(ReplicatedRecords.Index(view), view)).ConfigureAwait(false);
        await context.JsonAsync(w => PrimaryReplicator.Write(w, view)).ConfigureAwait(false);
    }

    private async Task EndpointsAsync(ApiContext context)
    {
        var asked = new RemoteService(
            identity.Datacenter, context.Parameter, new ServiceSubset { Filter = context.Query.Value("filter"), OnlyPassing = context.Query.Has("passing") });
        var endpoints = await queries.ReadAsync(
            context, ServiceExporter.Topics(asked),
            view => new BlockingResult<byte[]>(ServiceExporter.Index(view, asked), ServiceExporter.Encode(view, asked)))
            .ConfigureAwait(false);
        await context.BytesAsync(200, "application/x-protobuf", endpoints).ConfigureAwait(false);
    }
}
