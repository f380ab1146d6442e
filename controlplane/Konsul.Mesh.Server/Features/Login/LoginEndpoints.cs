using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary><c>/v1/acl/login</c> and <c>/v1/acl/logout</c>: a token for a proof of identity, and its end.</summary>
internal sealed class LoginEndpoints(
    AclApi api, KubernetesApi kubernetes, string datacenter, TimeProvider time, ILogger<LoginEndpoints> log) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/acl/login").Post(RouteRule.Open, LoginAsync),
        AclApi.Route("/v1/acl/logout").Post(RouteRule.Own, LogoutAsync),
    ];

    private async Task LoginAsync(ApiContext context)
    {
        api.RequireEnabled();
        var body = await context.DecodeAsync(LoginRequest.Shape).ConfigureAwait(false);
        var acl = await api.LookAsync(context).ConfigureAwait(false);
        var method = acl.AuthMethod(body.AuthMethod) ?? throw new ApiException(403, $"auth method \"{JsonValues.Shown(body.AuthMethod)}\" not found: {AclCaller.NotFound}");
        var now = time.GetUtcNow();
        var (identity, rights) = await ProveAsync(context, acl, method, body.BearerToken).ConfigureAwait(false);
        var token = new AclToken
        {
            Id = SecretIds.New(),
            SecretId = SecretIds.New(),
            Description = Describe(body, identity),
            Grants = rights.Grants,
            Roles = rights.Roles,
            AuthMethod = method.Id,
            Local = method.TokenLocality != "global",
            CreateTime = now,
            ExpirationTime = method.MaxTokenTtl > TimeSpan.Zero ? now + method.MaxTokenTtl : null,
        };
        acl = await api.WriteAsync(context, new SetAcl<AclToken> { Record = token, IsNew = true }).ConfigureAwait(false);
        await context.JsonAsync(w => AclResponse.WriteToken(w, acl.Token(token.Id) ?? token, acl, secret: true)).ConfigureAwait(false);
    }

    private async Task LogoutAsync(ApiContext context)
    {
        api.RequireEnabled();
        if (context.Caller.IsAnonymous)
            throw new ApiException(401, "Supplied token does not exist");
        var acl = await api.LookAsync(context).ConfigureAwait(false);
        if (acl.Token(context.Caller.AccessorId) is not { AuthMethod.Length: > 0 })
            throw new ApiException(403, "Permission denied: token was not created via login");
        await api.WriteAsync(context, new DeleteAcl { Kind = AclKind.Token, Id = context.Caller.AccessorId }).ConfigureAwait(false);
        await context.BoolAsync(true).ConfigureAwait(false);
    }

    private async Task<(JsonObject Identity, Bindings Rights)> ProveAsync(
        ApiContext context, AclView acl, AclAuthMethod method, string bearer)
    {
        try
        {
            var identity = await AuthMethodTypes.ProveAsync(method, bearer, kubernetes, time.GetUtcNow(), context.Aborted)
                .ConfigureAwait(false);
            var rights = Bindings.Of(acl, method, identity, datacenter);
            return !rights.IsNothing ? (identity, rights) : throw new LoginRefusedException("no binding rule matches this identity");
        }
        catch (KubernetesApiException e)
        {
            log.LogWarning(
                "Login with auth method {Method} failed: {Reason}",
                method.Id, e.InnerException is { } cause ? $"{e.Message}: {cause.GetBaseException().Message}" : e.Message);
            throw new ApiException(503, $"Cannot verify the bearer token: {e.Message}");
        }
        catch (Exception e) when (e is LoginRefusedException or FormatException)
        {
            log.LogInformation(
                "Login with auth method {Method} was denied: {Reason}",
                method.Id, e.InnerException is { } inner ? $"{e.Message}: {inner.Message}" : e.Message);
            throw new ApiException(403, $"Permission denied: {e.Message}");
        }
    }

    /// <summary>The verified pod replaces the client's claims: konsul-controller deletes the token when that pod is gone.</summary>
    private static string Describe(LoginRequest body, JsonObject identity)
    {
        var meta = new JsonObject(body.Meta.Select(m => KeyValuePair.Create(m.Key, (JsonNode?)m.Value)));
        if (identity["pod"] is { } pod)
        {
            meta["pod"] = $"{identity["serviceaccount"]!["namespace"]}/{pod["name"]}";
            meta["pod-uid"] = (string?)pod["uid"];
        }

        return meta.Count == 0 ? "token created via login" : $"token created via login: {meta.ToJsonString()}";
    }
}
