using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Control.AgentApi;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.NodeAgent;

/// <summary>Puts the default token into a request as it arrives, so that every later step sees only the request's token.</summary>
internal static class DefaultToken
{
    /// <exception cref="Api.Errors.ApiException">400: the target is malformed.</exception>
    public static ClientRequest LendDefault(this AgentTokens tokens, HttpContext http, TokenLending lending)
    {
        var request = ClientRequest.Of(http);
        if (request.Token is not null || tokens.Default is not { } token || !lending.Covers(http))
        {
            return request;
        }

        http.Request.Headers[AclCredential.Header] = token;
        return request with { Token = token };
    }
}
