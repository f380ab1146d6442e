using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Features.Acl;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary><c>/v1/acl/login</c> and <c>/v1/acl/logout</c>.</summary>
internal sealed class LoginEndpoints(AclApi api, LoginService logins) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/acl/login").Post(RouteRule.Anonymous, LoginAsync),
        AclApi.Route("/v1/acl/logout").Post(RouteRule.Own, LogoutAsync),
    ];

    private async Task LoginAsync(ApiContext context)
    {
        api.RequireEnabled();
        var body = await context.DecodeAsync(LoginRequest.Shape);
        var (token, acl) = await logins.LoginAsync(context, body);
        await context.JsonAsync(w => AclResponse.WriteToken(w, token, acl, secret: true));
    }

    private async Task LogoutAsync(ApiContext context)
    {
        api.RequireEnabled();
        if (context.Caller.IsAnonymous)
            throw new ApiException(401, "Supplied token does not exist");
        await logins.LogoutAsync(context);
        await context.BoolAsync(true);
    }
}
