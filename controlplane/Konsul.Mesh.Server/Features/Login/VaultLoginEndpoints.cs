using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Vault;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Vault's LDAP login, whose mount path is the auth method's name, and the routes by which a token manages itself.</summary>
internal sealed class VaultLoginEndpoints(AclApi api, LoginService logins, VaultAuth auth) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        VaultApi.Route("/v1/auth/").Write(RouteRule.Anonymous, LoginAsync),
        VaultApi.Route("/v1/auth/token/lookup-self").Get(RouteRule.Own, LookupAsync).Write(RouteRule.Own, LookupAsync),
        VaultApi.Route("/v1/auth/token/revoke-self").Write(RouteRule.Own, RevokeAsync),
    ];

    private async Task LoginAsync(ApiContext context)
    {
        if (context.Parameter.Split("/login/", 2) is not [var method, var username])
            throw ApiException.NotFound("unsupported path");
        api.RequireEnabled();
        var body = await VaultRequest.ReadAsync(context, "password");
        var request = new LoginRequest { AuthMethod = method, Username = username, Password = body.Text("password") ?? "" };
        var (token, acl) = await logins.LoginAsync(context, request);
        await auth.SendAsync(context, token, acl, new JsonObject { ["username"] = username });
    }

    private async Task LookupAsync(ApiContext context)
    {
        await RequireTokenAsync(context);
        var acl = await api.ReadConsistentAsync(context);
        var token = acl.Token(context.Caller.AccessorId) ?? throw ApiException.UnknownToken(AclCaller.NotFound);
        await context.DataAsync(auth.Describe(token, acl));
    }

    private async Task RevokeAsync(ApiContext context)
    {
        await RequireTokenAsync(context);
        await logins.LogoutAsync(context);
        await context.NoContentAsync();
    }

    /// <summary>The server's default token does not count.</summary>
    private async Task RequireTokenAsync(ApiContext context)
    {
        api.RequireEnabled();
        if (PresentedToken.Of(context) is null || context.Caller.IsAnonymous)
            throw new ApiException(403, "Permission denied: missing client token");
        await VaultRequest.ReadAsync(context);
    }
}
