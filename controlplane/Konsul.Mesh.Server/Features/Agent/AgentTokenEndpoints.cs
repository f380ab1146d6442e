using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Json;

namespace Konsul.Mesh.Server.Features.Agent;

/// <summary><c>/v1/agent/token/*</c>: gives this server a token for its own use.</summary>
internal sealed class AgentTokenEndpoints(ApiSettings settings, IAclResolver acl, string ownNode) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes => [new ApiRoute("/v1/agent/token/", "Missing token name").Put(RouteRule.Write(AclResource.Agent, ownNode), SetAsync)];

    private async Task SetAsync(ApiContext context)
    {
        if (!acl.Enabled)
            throw new ApiException(401, "ACL support disabled");
        var body = await context.DecodeAsync(TokenRequest.Shape).ConfigureAwait(false);
        if (!settings.Tokens.TrySet(context.Parameter, body.Token))
            throw ApiException.NotFound($"Token \"{JsonValues.Shown(context.Parameter)}\" is unknown");
        await context.EmptyAsync().ConfigureAwait(false);
    }
}
