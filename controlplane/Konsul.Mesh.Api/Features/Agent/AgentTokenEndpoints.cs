using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Features.Agent;

/// <summary><c>/v1/agent/token/*</c>: sets an agent token.</summary>
public sealed class AgentTokenEndpoints(ApiSettings settings, IAclResolver acl, string ownNode) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes => [new ApiRoute("/v1/agent/token/", "Missing token name").Put(RouteRule.Write(AclResource.Agent, ownNode), SetAsync)];

    private async Task SetAsync(ApiContext context)
    {
        if (!acl.Enabled)
            throw ApiException.AclDisabled();
        var body = await context.DecodeAsync(TokenRequest.Shape);
        if (!settings.Tokens.TrySet(context.Parameter, body.Token))
            throw ApiException.NotFound($"Token \"{JsonValues.Shown(context.Parameter)}\" is unknown");
        await context.EmptyAsync();
    }
}
