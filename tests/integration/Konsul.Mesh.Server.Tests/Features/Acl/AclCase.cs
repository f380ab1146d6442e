using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Http;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>A request that needs a permission, and the rules that are just enough for it.</summary>
/// <param name="Path">With placeholders of <see cref="AclServer.PrepareAsync"/>.</param>
/// <param name="Rules">A policy.</param>
/// <param name="Refusal">The status of who lacks it; a transaction tells it with the operation.</param>
internal sealed record AclCase(string Path, string Rules, string? Body = null, int Refusal = 403)
{
    public const string RolloutId = "0b0e5a52-7d0c-4f0e-8a55-3c1d2e4f6a78";

    private const string Key = """{"key":"bWFya2Vk"}""";
    private const string WritesService = """service "marked" { policy = "write" }""";
    private const string ReadsService = """service "marked" { policy = "read" }""";
    private const string WritesIntentions = """service "marked" { policy = "read" intentions = "write" }""";
    private const string WritesKey = """key "marked" { policy = "write" }""";
    private const string ReadsKey = """key "marked" { policy = "read" }""";
    private const string WritesSession = """session "node-1" { policy = "write" }""";
    private const string ReadsSession = """session "node-1" { policy = "read" }""";
    private const string WritesQuery = """query "marked" { policy = "write" }""";

    public bool Writes => Rules.Contains("\"write\"", StringComparison.Ordinal);

    /// <summary>One case for each route whose handler does its own authorization. Add new ones here.</summary>
    public static IReadOnlyDictionary<string, AclCase> OfHandlers { get; } = new Dictionary<string, AclCase>(SecretAclCases.All)
    {
        ["PUT /v1/catalog/register"] = new("", """node "marked" { policy = "write" }""", """{"Node":"marked","Address":"10.9.9.8"}"""),
        ["PUT /v1/catalog/deregister"] = new("", WritesService, """{"Node":"marked","ServiceID":"marked"}"""),
        ["PUT /v1/agent/service/register"] = new("", WritesService, """{"Name":"marked","Port":2}"""),
        ["PUT /v1/agent/service/deregister/"] = new("marked", WritesService),
        ["PUT /v1/agent/service/maintenance/"] = new("marked?enable=true", WritesService),
        ["PUT /v1/agent/maintenance"] = new("?enable=false", """node "node-1" { policy = "write" }"""),
        ["GET /v1/agent/service/"] = new("marked", ReadsService),
        ["GET /v1/agent/health/service/id/"] = new("marked", ReadsService),
        ["PUT /v1/agent/check/register"] = new("", WritesService, """{"Name":"more","ServiceID":"marked","TTL":"1h"}"""),
        ["PUT /v1/agent/check/deregister/"] = new("service:marked", WritesService),
        ["PUT /v1/agent/check/pass/"] = new("service:marked", WritesService),
        ["PUT /v1/agent/check/warn/"] = new("service:marked", WritesService),
        ["PUT /v1/agent/check/fail/"] = new("service:marked", WritesService),
        ["PUT /v1/agent/check/update/"] = new("service:marked", WritesService, """{"Status":"passing"}"""),
        ["POST /v1/agent/connect/authorize"] = new("", WritesService, """{"Target":"marked"}"""),
        ["PUT /v1/coordinate/update"] = new("", """node "marked" { policy = "write" }""", """{"Node":"marked","Coord":{"Vec":[0,0,0,0,0,0,0,0],"Error":1.5,"Height":0.00001}}"""),
        ["PUT /v1/internal/agent/sync"] = new(
            "", """node "marked" { policy = "write" }""", """{"Node":"marked","NodeId":"","Address":"","Meta":{},"Version":""}"""),
        ["POST /v1/internal/agent/dns"] = new("", """node_prefix "" { policy = "write" }""", "x"),
        ["PUT /v1/session/create"] = new("", WritesSession),
        ["PUT /v1/session/destroy/"] = new("{session}", WritesSession),
        ["PUT /v1/session/renew/"] = new("{session}", WritesSession),
        ["GET /v1/kv/"] = new("marked", ReadsKey),
        ["PUT /v1/kv/"] = new("marked", WritesKey, "x"),
        ["POST /v1/kv/"] = new("marked?purge", WritesKey),
        ["DELETE /v1/kv/"] = new("marked", WritesKey),
        ["PUT /v1/txn"] = new("", WritesKey, """[{"KV":{"Verb":"set","Key":"marked","Value":"eA=="}}]""", Refusal: 409),
        ["PUT /v1/config"] = new("", WritesService, """{"Kind":"service-defaults","Name":"marked","Protocol":"http"}"""),
        ["GET /v1/config/"] = new("service-defaults/marked", ReadsService),
        ["DELETE /v1/config/"] = new("service-defaults/marked", WritesService),
        ["POST /v1/connect/intentions"] = new("", WritesIntentions, """{"SourceName":"third","DestinationName":"marked","Action":"allow"}"""),
        ["GET /v1/connect/intentions/exact"] = new("?source=apart&destination=marked", ReadsService),
        ["PUT /v1/connect/intentions/exact"] = new("?source=apart&destination=marked", WritesIntentions, """{"Action":"deny"}"""),
        ["DELETE /v1/connect/intentions/exact"] = new("?source=apart&destination=marked", WritesIntentions),
        ["GET /v1/connect/intentions/match"] = new("?by=destination&name=marked", ReadsService),
        ["GET /v1/connect/intentions/check"] = new("?source=apart&destination=marked", ReadsService),
        ["GET /v1/connect/intentions/"] = new("{intention}", ReadsService),
        ["PUT /v1/connect/intentions/"] = new("{intention}", WritesIntentions, """{"Action":"deny"}"""),
        ["DELETE /v1/connect/intentions/"] = new("{intention}", WritesIntentions),
        ["POST /v1/mesh/intentions/rehearse"] = new("", ReadsService, """{"Delete":["marked"]}"""),
        ["GET /v1/mesh/intentions/suggest"] = new("?destination=marked", ReadsService),
        ["GET /v1/mesh/explain"] = new("?source=marked&destination=marked", ReadsService),
        ["GET /v1/mesh/history/"] = new("service-defaults/marked", ReadsService),
        ["POST /v1/mesh/rollback/"] = new("service-defaults/marked", WritesService),
        ["POST /v1/mesh/apply"] = new("?dry-run", WritesService, """{"Entries":[{"Kind":"service-resolver","Name":"marked"}]}"""),
        ["POST /v1/mesh/release/rollback"] = new("?name=guarded&dry-run", WritesService),
        ["POST /v1/mesh/rollouts"] = new("?dry-run", WritesService, """{"Entries":[{"Kind":"service-resolver","Name":"marked"}]}"""),
        ["POST /v1/mesh/versions"] = new("?service=marked&version=1&action=abort", WritesService),
        ["GET /v1/mesh/rollout/"] = new(RolloutId, ReadsService),
        ["POST /v1/mesh/rollout/"] = new($"{RolloutId}?action=abort", WritesService),
        ["GET /v1/mesh/traffic/breakdown"] = new("?service=marked&by=route", WritesService),
        ["GET /v1/mesh/tap"] = new("?service=marked", WritesService),
        ["POST /v1/query"] = new("", """query "second" { policy = "write" }""", """{"Name":"second","Service":{"Service":"marked"}}"""),
        ["GET /v1/query/"] = new("{query}", """query "marked" { policy = "read" }"""),
        ["PUT /v1/query/"] = new("{query}", WritesQuery, """{"Name":"marked","Service":{"Service":"marked"}}"""),
        ["DELETE /v1/query/"] = new("{query}", WritesQuery),
        ["POST /v3/kv/put"] = new("", WritesKey, Key),
        ["POST /v3/kv/range"] = new("", ReadsKey, Key),
        ["POST /v3/kv/deleterange"] = new("", WritesKey, Key),
        ["POST /v3/kv/txn"] = new("", WritesKey, $$"""{"failure":[{"request_put":{{Key}}}]}"""),
        ["POST /v3/kv/compaction"] = new("", """key_prefix "" { policy = "write" }""", """{"revision":"1"}"""),
        ["POST /v3/watch"] = new("", ReadsKey, $$"""{"create_request":{{Key}}}"""),
        ["POST /v3/lease/grant"] = new("", WritesSession, """{"TTL":"60"}"""),
        ["POST /v3/lease/revoke"] = new("", WritesSession, """{"ID":"7"}"""),
        ["POST /v3/kv/lease/revoke"] = new("", WritesSession, """{"ID":"7"}"""),
        ["POST /v3/lease/keepalive"] = new("", WritesSession, """{"ID":"7"}"""),
        ["POST /v3/lease/timetolive"] = new("", ReadsSession, """{"ID":"7"}"""),
        ["POST /v3/kv/lease/timetolive"] = new("", ReadsSession, """{"ID":"7"}"""),
    };

    /// <summary>The case of a method that states its permission itself.</summary>
    public static AclCase Of(ApiRoute route, RouteRule rule)
    {
        var permission = rule.Permission!;
        var name = permission.Name ?? AclServer.Marked;
        var (word, level) = (permission.Resource.ToString().ToLowerInvariant(), permission.Access.ToString().ToLowerInvariant());
        var rules = AclNames.HasNames(permission.Resource) ? $$"""{{word}} "{{name}}" { policy = "{{level}}" }""" : $"{word} = \"{level}\"";
        return new AclCase(route.IsPrefix ? AclServer.Marked : "", rules);
    }
}
