using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Queries;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Queries;

/// <summary>
/// Fails a prepared query over to other datacenters, which need not have it. The query and each instance travel as the command that would
/// write them, whose encoding every release reads.
/// </summary>
internal sealed class RemoteQueries(DatacenterLinks links, ServerContext server)
{
    public const string Path = "/v1/internal/federation/query";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    public static bool FailsOver(QueryResult local) => local is { Instances.IsEmpty: true, Query.Service.Failover: { } failover }
        && (failover.NearestN > 0 || !failover.Datacenters.IsEmpty || !failover.Targets.IsEmpty);

    /// <exception cref="ApiException">400.</exception>
    public static PreparedQuery ReadQuery(ReadOnlySpan<byte> body)
    {
        try
        {
            return CommandCodec.Decode(body) is SetPreparedQuery { Query: { Service: not null } query }
                ? query
                : throw ApiException.BadRequest("Not a prepared query");
        }
        catch (Exception e) when (e is MalformedCommandException or UnknownCommandException)
        {
            throw ApiException.BadRequest(e.Message);
        }
    }

    public static void WriteInstances(Utf8JsonWriter writer, QueryResult result, AclFilter sees) =>
        writer.WriteList(result.Instances, (w, found) => w.WriteBase64StringValue(CommandCodec.Encode(
            new Register { Node = found.Node, Services = [found.Service], Checks = [.. found.Checks.Select(sees.Redact)] })));

    /// <summary>Tries the datacenters in order until one has an instance.</summary>
    /// <param name="local">This datacenter's result, which is returned if it has instances.</param>
    /// <param name="asked">The caller's parameters.</param>
    /// <param name="token">The caller's, unless the query has its own.</param>
    public async Task<QueryResult> FailOverAsync(QueryResult local, QueryRequest asked, string? token, CancellationToken cancellation)
    {
        if (!FailsOver(local))
            return local;
        var service = local.Query.Service!;
        var query = local.Query with
        {
            Token = local.Query.Token.Length > 0 ? local.Query.Token : token ?? "",
            Service = service with { Failover = null, Near = "", Connect = service.Connect || asked.Connect },
        };
        var (body, tried) = (CommandCodec.Encode(new SetPreparedQuery { Query = query }), 0);
        foreach (var (datacenter, peer) in Order(service.Failover!))
        {
            tried++;
            if (peer.Length > 0)
            {
                var imports = PeerCatalog.Of(server.State.View, peer, CatalogName.Qualify(service.Namespace, service.Service));
                if (PreparedQueries.Execute(imports, query, asked, server.Parts.Random).Instances is [_, ..] imported)
                    return local with { Instances = imported, Datacenter = "", PeerName = peer, Failovers = tried };
                continue;
            }

            if (await QueryAsync(datacenter, body, cancellation) is { IsEmpty: false } found)
            {
                var instances = asked.Limit > 0 ? [.. found.Take(asked.Limit)] : found;
                return local with { Instances = instances, Datacenter = datacenter, Failovers = tried };
            }
        }

        return local with { Failovers = tried };
    }

    /// <summary>The nearest that respond, then the listed ones.</summary>
    private IEnumerable<(string Datacenter, string Peer)> Order(QueryFailover failover) => failover.Targets.IsEmpty
        ? links.Names.Skip(1).Where(name => links.Directory.Find(name) is { MayBeReachable: true }).Take(failover.NearestN)
            .Union(failover.Datacenters.Select(Known)).Where(name => name != links.Role.Own).Select(name => (name, ""))
        : failover.Targets.Select(target => (Known(target.Datacenter), target.Peer));

    private string Known(string name) =>
        links.Names.FirstOrDefault(known => known.Equals(name, StringComparison.OrdinalIgnoreCase)) ?? name;

    private async Task<ImmutableArray<QueryInstance>> QueryAsync(string datacenter, byte[] query, CancellationToken cancellation)
    {
        if (links.Directory.Find(datacenter) is not { MayBeReachable: true })
            return [];
        using var deadline = new Deadline(Timeout, server.Time, cancellation);
        try
        {
            using var response = await links.Client.SendAsync(
                datacenter, server =>
                    new HttpRequestMessage(HttpMethod.Post, $"https://{server}{Path}") { Content = new ByteArrayContent(query) },
                deadline.Token);
            var list = JsonElement.Parse(await DatacenterClient.ReadAsync(response, deadline.Token));
            var instances = list.EnumerateArray().Select(item => CommandCodec.Decode(item.GetBytesFromBase64())).OfType<Register>();
            return [.. instances.Select(found => new QueryInstance(found.Node, found.Services[0], found.Checks))];
        }
        catch (Exception e) when (SignedClient.IsFailure(e) || e is MalformedCommandException or UnknownCommandException)
        {
            return [];
        }
    }
}
