using System.Security.Cryptography;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Model;
using Konsul.Mesh.Server.Features.Ca;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>The server end of <see cref="SignedClient"/>: CA roots, cross-signing and this datacenter's status.</summary>
internal sealed class TrustEndpoints(
    ReplicatedState state, DatacenterLinks links, CaManager authority, BundlePropagation propagation, Func<IEnumerable<WanMember>> members,
    TimeProvider time, ILogger<FederationEndpoints> log) : IEndpoints
{
    /// <summary>How old a request can be, and how far apart the clocks of two datacenters.</summary>
    private const long MaxSkewSeconds = 300;

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(PrimaryCaClient.Path) { LocalOnly = true }.Post(RouteRule.Anonymous, TrustAsync),
        new ApiRoute(StatusClient.Path) { LocalOnly = true }.Post(RouteRule.Anonymous, StatusAsync),
    ];

    private async Task TrustAsync(ApiContext context)
    {
        var (asker, own) = (await ReadAsync(context), links.Role.Own);
        if (links.PrimaryName is { } primary)
            throw ApiException.BadRequest($"datacenter {own} is not the primary datacenter; the primary is {primary}");
        if (asker.Datacenter == own || Names.CheckName(asker.Datacenter) is not null)
            throw ApiException.BadRequest($"\"{JsonValues.Shown(asker.Datacenter)}\" is not a valid name for a secondary datacenter");
        await state.BarrierAsync(context.Aborted);
        var signer = authority.Authority;
        if (state.View.Ca is not { } ca || !signer.Root.Certificate.Span.SequenceEqual(ca.Active.Certificate.Span))
            throw ApiException.Failed("this server has not loaded the active CA root yet");

        // Just after a promotion, the former primary's root is still the one that vouches for the other datacenters.
        var isPromoting = links.Role.Recorded.Epoch > 0 && RootRole.IsSecondaryRoot(ca.Active);
        if (isPromoting && !asker.Root.IsEmpty)
            throw ApiException.Failed($"datacenter {own} has been promoted and has not activated its new CA root yet");
        if (!asker.Root.IsEmpty)
            context.Audit?.AddResource($"datacenter-root:{asker.Datacenter}", sensitive: false);
        await RespondAsync(context, context.Render(new PrimaryTrust
        {
            Datacenter = own,
            ClusterId = ca.ClusterId,
            Roots = [.. ca.Roots.OrderByDescending(r => isPromoting && r.Id == ca.Active.CrossSigned?.IssuerId)
                .Select(r => r.Certificate.ToArray())],
            CrossSigned = asker.Root.IsEmpty ? default : CrossSign(signer, asker),
        }.Write));
    }

    private async Task StatusAsync(ApiContext context)
    {
        var asker = await ReadAsync(context);
        var ca = state.View.Ca ?? throw ApiException.Failed("The CA is not ready yet");
        if (asker.ClusterId == $"{ca.ClusterId}" && links.Directory.Find(asker.Datacenter) is null)
        {
            RecallAsker(asker);
        }

        var trustsRoot = ca.Roots.Any(r => r.Id == asker.RootId)
            && await propagation.MissingAsync(ca.Index, context.Aborted) is (0, 0);
        var status = new DatacenterStatus(
            links.Role.Own, ca.ClusterId, links.Role.Latest, [.. links.Directory.Others.Where(d => d.IsReachable).Select(d => d.Name)],
            [.. members()], trustsRoot, links.Replication.Progress, links.Replication.Lag, links.Replication.Config)
        {
            Features = [.. state.Features.Enabled],
        };
        await RespondAsync(context, JsonSerializer.SerializeToUtf8Bytes(status, FederationJson.Default.DatacenterStatus));
    }

    /// <summary>
    /// A primary learns of its replacement only by asking the datacenters that it knows. One that died before it had stored them cannot
    /// learn them from their greetings either, because it does not trust the new primary's root.
    /// </summary>
    private void RecallAsker(TrustRequest asker)
    {
        try
        {
            var (name, servers) = DatacenterAnnouncement.Read(asker.Announcement.Span)[0];
            if (name == asker.Datacenter && !servers.IsEmpty)
            {
                links.Directory.Recall(name, servers);
            }
        }
        catch (InvalidDataException e)
        {
            throw ApiException.BadRequest(e.Message);
        }
    }

    private async Task<TrustRequest> ReadAsync(ApiContext context)
    {
        var question = await context.BodyAsync();
        if (!context.Http.Request.IsHttps || !links.Proof.Holds(context.Http, question.Span))
        {
            throw new ApiException(
                403, "the servers of both datacenters need the same --join-token, unless they connect over loopback without ACLs");
        }

        var asker = TrustRequest.Shape.Decode(question.Span);
        return Math.Abs(time.GetUtcNow().ToUnixTimeSeconds() - (decimal)asker.AskedAt) <= MaxSkewSeconds
            ? asker
            : throw new ApiException(
                403, $"the request has expired, or the datacenters' clocks differ by more than {MaxSkewSeconds} seconds");
    }

    private Task RespondAsync(ApiContext context, ReadOnlyMemory<byte> json)
    {
        var asked = context.Http.Request.Headers[TrustProof.Header].ToString();
        context.Http.Response.Headers[TrustProof.Header] = links.Proof.OfResponse(asked, json.Span);
        return context.BytesAsync(200, "application/json", json);
    }

    private ReadOnlyMemory<byte> CrossSign(CertificateAuthority signer, TrustRequest asker)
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
}
