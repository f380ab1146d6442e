using System.Text.Json;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Dns;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.NodeAgents;

/// <summary><c>/v1/internal/agent/*</c>: the routes that node agents call (docs/internals/node-agent.md).</summary>
internal sealed class NodeAgentEndpoints(
    AgentRegistry registry, EdgeMetrics metrics, AgentConditions conditions, Action<SyncRequest, HttpContext> requireSupportedVersion,
    BlockingQueries queries, IAclResolver acl, ApiSettings settings, Func<DnsServer?> dns)
    : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(AgentProtocol.ClusterPath) { LocalOnly = true }.Get(RouteRule.Anonymous, ClusterAsync),
        new ApiRoute(AgentProtocol.TokenPath) { LocalOnly = true }.Get(RouteRule.Own, TokenAsync),
        new ApiRoute(AgentProtocol.SyncPath) { LocalOnly = true, MaxBody = 1 << 20 }.Put(RouteRule.Handler, SyncAsync),
        new ApiRoute(AgentProtocol.DnsPath) { LocalOnly = true }.Post(RouteRule.Handler, DnsAsync),
    ];

    private async Task ClusterAsync(ApiContext context)
    {
        var security = StoredSecurity.Store;
        await queries.ReadAsync(
            context, [Topic.KvKey(security.KeyOf(""))], view => new BlockingResult<bool>(Math.Max(security.IndexOf(view), 1), true));
        var info = new ClusterInfo(settings.Datacenter, settings.Primary ?? settings.Datacenter, acl.Enabled, acl.AllowsByDefault);
        await context.JsonAsync(JsonSerializer.SerializeToUtf8Bytes(info, AgentProtocol.Default.ClusterInfo));
    }

    private async Task TokenAsync(ApiContext context)
    {
        var grants = await queries.ReadAsync(context, AclTopics.All, Read);
        await context.JsonAsync(JsonSerializer.SerializeToUtf8Bytes(grants, AgentProtocol.Default.TokenGrants));

        BlockingResult<TokenGrants> Read(StateView view)
        {
            var token = view.Acl.Token(context.Caller.AccessorId) ?? throw ApiException.UnknownToken(AclCaller.NotFound);
            var policies = view.Acl.PoliciesOf(token, settings.Datacenter).Select(policy => new PolicyRules(policy.Id, policy.Rules));
            return new(Math.Max(token.ModifyIndex, view.Acl.GrantsIndex), new TokenGrants(token.Id, token.ExpirationTime, [.. policies]));
        }
    }

    private async Task SyncAsync(ApiContext context)
    {
        var body = await context.BodyAsync();
        SyncRequest request;
        try
        {
            request = JsonSerializer.Deserialize(body.Span, AgentProtocol.Default.SyncRequest) ?? throw new JsonException("body is null");
        }
        catch (JsonException e)
        {
            throw new DecodeException(e.Message);
        }

        context.Access.Require(AclResource.Node, AclAccess.Write, request.Node);
        requireSupportedVersion(request, context.Http);
        var response = await registry.SyncAsync(request, context.Aborted);
        conditions.Record(request.Node, request.Conditions);
        if (request.Metrics is { } report)
            metrics.Record(request.Node, report);
        await context.JsonAsync(JsonSerializer.SerializeToUtf8Bytes(response, AgentProtocol.Default.SyncResponse));
    }

    private async Task DnsAsync(ApiContext context)
    {
        context.Access.Require(AclResource.Node, AclAccess.Write, context.AgentNode ?? "");
        var query = await context.BodyAsync();
        var server = dns() ?? throw new ApiException(503, "DNS is disabled on this server");
        var response = await server.ResolveAsync(query.ToArray(), context.Query.Has("udp"))
            ?? throw ApiException.BadRequest("The body is not a DNS query");
        await context.BytesAsync(200, "application/dns-message", response);
    }
}
