using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Dns;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Federation;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary><c>/v1/internal/federation/*</c>: calls between datacenters, authenticated by server certificates.</summary>
internal sealed class FederationEndpoints(
    ReplicatedState state, StateGate gate, BlockingQueries queries, DatacenterProber prober, StatusClient statuses, Func<DnsServer?> names,
    string datacenter) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(DatacenterProber.Path) { LocalOnly = true }.Post(RouteRule.Server, AnnounceAsync),
        new ApiRoute(KeyReplicator.Path) { LocalOnly = true }.Get(RouteRule.Server, KeysAsync),
        new ApiRoute(DatacenterLinks.NamesPath) { LocalOnly = true }.Post(RouteRule.Server, NamesAsync),
        new ApiRoute(PrimaryReplicator.Path) { LocalOnly = true }.Get(RouteRule.Server, RecordsAsync),
        new ApiRoute(PrimaryTokens.Path) { LocalOnly = true, MaxBody = PrimaryTokens.MaxBody }.Post(RouteRule.Server, TokensAsync),
        new ApiRoute(RemoteServices.Path) { LocalOnly = true }.Get(RouteRule.Server, EndpointsAsync),
    ];

    private async Task AnnounceAsync(ApiContext context)
    {
        var greeting = await context.BodyAsync();
        try
        {
            prober.Take(context.Peer, greeting.Span);
        }
        catch (InvalidDataException e)
        {
            throw ApiException.BadRequest(e.Message);
        }

        await context.BytesAsync(200, "text/plain; charset=utf-8", prober.Write());
    }

    private async Task NamesAsync(ApiContext context)
    {
        var query = await context.BodyAsync();
        var answer = (names() is { } dns ? await dns.AnswerAsync(query.ToArray()) : null)
            ?? throw ApiException.Failed("this server cannot resolve the DNS query");
        await context.BytesAsync(200, "application/dns-message", answer);
    }

    private async Task RecordsAsync(ApiContext context)
    {
        var view = await queries.ReadAsync(context, ReplicatedRecords.Topics, view =>
            new BlockingResult<StateView>(ReplicatedRecords.Index(view), view));

        // An outdated server would store a record without the fields that it does not know, such as a restriction of access.
        await statuses.RequireSupportedAsync(context.Peer, context.Aborted);
        await context.JsonAsync(w => PrimaryReplicator.Write(w, view));
    }

    private async Task TokensAsync(ApiContext context)
    {
        var body = await context.BodyAsync();
        string?[] secrets;
        try
        {
            secrets = JsonSerializer.Deserialize(body.Span, FederationJson.Default.StringArray) ?? [];
        }
        catch (JsonException e)
        {
            throw new DecodeException(e.Message);
        }

        await gate.CatchUpAsync("the ACL token", context.Aborted);
        var acl = state.View.Acl;
        string[] replicated = [.. secrets.OfType<string>().Where(secret => acl.TokenBySecret(secret) is { Local: false, AuthMethod: "" })];
        await context.JsonAsync(JsonSerializer.SerializeToUtf8Bytes(replicated, FederationJson.Default.StringArray));
    }

    private async Task KeysAsync(ApiContext context)
    {
        var view = await queries.ViewAsync(context);
        if (context.Query.Has("digest"))
        {
            // A key that is marked meanwhile changes the digest, and the next request watches it.
            Topic[] topics = [Topic.KvPrefix(GlobalKeys.Marks), .. GlobalKeys.Marked(view).Select(Topic.KvKey)];
            var known = Number("digest");
            view = await queries.WaitForAsync(
                context, topics, () => state.View, v => KeyChanges.DigestOf(KeyChanges.VersionsOf(v)) != known);
        }

        var changes = KeyChanges.Since(view, Number("after"), context.Query.Has("versions"));
        await context.JsonAsync(JsonSerializer.SerializeToUtf8Bytes(changes, FederationJson.Default.KeyChanges));

        ulong Number(string name) => ulong.TryParse(context.Query.Value(name), NumberStyles.None, null, out var number)
            ? number
            : throw ApiException.BadRequest($"Invalid {name}: not a number");
    }

    private async Task EndpointsAsync(ApiContext context)
    {
        var asked = new RemoteService(
            datacenter, context.Parameter,
            new ServiceSubset { Filter = context.Query.Value("filter"), OnlyPassing = context.Query.Has("passing") });
        var endpoints = await queries.ReadAsync(
            context, ServiceExporter.Topics(asked),
            view => new BlockingResult<byte[]>(ServiceExporter.Index(view, asked), ServiceExporter.Encode(view, asked)));
        await context.BytesAsync(200, "application/x-protobuf", endpoints);
    }
}
