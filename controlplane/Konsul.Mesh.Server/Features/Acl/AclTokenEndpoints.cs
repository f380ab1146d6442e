using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary><c>/v1/acl/token*</c>. Secrets are shown to callers with acl:write, and to the token itself.</summary>
internal sealed class AclTokenEndpoints(AclApi api, IAclResolver resolver, ApiSettings settings, string node, TimeProvider time) : IEndpoints
{
    private const string Clone = "/clone";
    private static readonly TimeSpan MinTtl = TimeSpan.FromMinutes(1);

    public IEnumerable<ApiRoute> Routes =>
    [
        AclApi.Route("/v1/acl/tokens").Get(AclApi.Reads, ListAsync),
        AclApi.Route("/v1/acl/token").Put(AclApi.Writes, CreateAsync),
        AclApi.Route("/v1/acl/token/self").Get(RouteRule.Own, SelfAsync),
        AclApi.Route("/v1/acl/token/", "Missing token AccessorID")
            .Get(AclApi.Reads, GetAsync).Put(AclApi.Writes, PutAsync).Delete(AclApi.Writes, DeleteAsync),
    ];

    private async Task ListAsync(ApiContext context)
    {
        var acl = await api.ReadAsync(context);
        var (now, query) = (time.GetUtcNow(), context.Query);
        var (policy, role, method, service) = (query.Value("policy"), query.Value("role"), query.Value("authmethod"), query.Value("servicename"));
        if (new[] { policy, role, method, service }.Count(f => f.Length > 0) > 1)
            throw ApiException.BadRequest("can only filter by one of policy, role, serviceName, or methodName at a time");
        var tokens = acl.Tokens.Where(t => !t.IsExpired(now)
            && (policy.Length == 0 || t.Grants.Policies.Contains(policy))
            && (role.Length == 0 || t.Roles.Contains(role))
            && (method.Length == 0 || t.AuthMethod == method)
            && (service.Length == 0 || t.Grants.ServiceIdentities.Any(s => s.ServiceName == service)));
        var secrets = SeesSecrets(context);
        await FilteredResponse.ListAsync(context, tokens, (w, token) => AclResponse.WriteToken(w, token, acl, secrets));
    }

    private async Task SelfAsync(ApiContext context)
    {
        api.RequireEnabled();
        var acl = await api.ReadConsistentAsync(context);
        context.SetReadHeaders(acl.Index);
        var token = acl.Token(context.Caller.AccessorId) ?? throw ApiException.UnknownToken(AclCaller.NotFound);
        await SendAsync(context, token, acl);
    }

    private async Task GetAsync(ApiContext context)
    {
        var acl = await api.ReadAsync(context);
        var token = Find(acl, context.Parameter);
        if (!context.Query.Has("expanded"))
        {
            await context.JsonAsync(w => AclResponse.WriteToken(w, token, acl, SeesSecrets(context)));
            return;
        }

        await context.JsonAsync(w => AclResponse.WriteToken(
            w, token, acl, SeesSecrets(context), more => AclResponse.WriteExpanded(more, token, acl, resolver, settings.Datacenter, node)));
    }

    private async Task CreateAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Write);
        var body = await context.DecodeAsync(AclTokenRequest.Shape);
        if (!body.Local && settings.Primary is { } primary)
        {
            await settings.ForwardToAsync(context, primary);
            return;
        }

        var (acl, now) = (await api.ReadConsistentAsync(context), time.GetUtcNow());
        var token = Filled(new AclToken(), body, acl) with
        {
            Id = AclApi.IdOrNew(body.AccessorId, "AccessorID"),
            SecretId = AclApi.IdOrNew(body.SecretId, "SecretID"),
            Local = body.Local,
            CreateTime = now,
            ExpirationTime = Expiration(body, now),
        };
        await WriteAsync(context, token, isNew: true);
    }

    private async Task PutAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Write);
        var body = await context.DecodeAsync(AclTokenRequest.Shape);
        var acl = await api.ReadConsistentAsync(context);
        if (PrimaryOf(acl, context.Parameter) is { } primary)
        {
            await settings.ForwardToAsync(context, primary);
            return;
        }

        if (context.Parameter.EndsWith(Clone, StringComparison.Ordinal))
        {
            var source = Find(acl, context.Parameter[..^Clone.Length]);
            if (source.AuthMethod.Length > 0)
                throw ApiException.BadRequest("Cannot clone a token created from an auth method");
            var clone = source with { Id = SecretIds.New(), SecretId = SecretIds.New(), CreateTime = time.GetUtcNow() };
            await WriteAsync(context, body.Description.Length > 0 ? clone with { Description = body.Description } : clone, isNew: true);
            return;
        }

        var old = Find(acl, AclApi.IdOf(context, body.AccessorId, "Token Accessor"));
        if (body.SecretId.Length > 0 && body.SecretId != old.SecretId)
            throw ApiException.BadRequest("Changing a token's SecretID is not permitted");
        if (body.Local != old.Local)
            throw ApiException.BadRequest($"Cannot toggle local mode of {old.Id}");
        if (body.ExpirationTtl > TimeSpan.Zero || (body.ExpirationTime is { } end && end != old.ExpirationTime))
            throw ApiException.BadRequest("Cannot change expiration time");
        await WriteAsync(context, Filled(old, body, acl), isNew: false);
    }

    private async Task DeleteAsync(ApiContext context)
    {
        api.Require(context, AclAccess.Write);
        if (context.Parameter == AclToken.AnonymousId)
            throw ApiException.BadRequest("Delete operation not permitted on the anonymous token");
        if (context.Parameter == context.Caller.AccessorId)
            throw ApiException.BadRequest("Deletion of the request's authorization token is not permitted");
        if (PrimaryOf(await api.ReadConsistentAsync(context), context.Parameter) is { } primary)
        {
            await settings.ForwardToAsync(context, primary);
            return;
        }

        await api.DeleteAsync(context, AclKind.Token, "token", static (acl, id) => acl.Token(id));
    }

    /// <summary>The datacenter that must handle a write to this token; null for local tokens and those from an auth method.</summary>
    private string? PrimaryOf(AclView acl, string path) =>
        acl.Token(path.Split('/')[0]) is { Local: true } or { AuthMethod.Length: > 0 } ? null : settings.Primary;

    private async Task WriteAsync(ApiContext context, AclToken token, bool isNew)
    {
        var acl = await api.WriteAsync(context, new SetAcl<AclToken> { Record = token, IsNew = isNew });
        await SendAsync(context, acl.Token(token.Id) ?? token, acl);
    }

    private static Task SendAsync(ApiContext context, AclToken token, AclView acl) =>
        context.JsonAsync(w => AclResponse.WriteToken(w, token, acl, secret: true));

    private AclToken Find(AclView acl, string id) => acl.Token(id) is { } token && !token.IsExpired(time.GetUtcNow())
        ? token
        : throw new ApiException(403, $"token does not exist: {AclCaller.NotFound}");

    private static bool SeesSecrets(ApiContext context) => context.Caller.Authorizer.Allows(AclResource.Acl, AclAccess.Write);

    private static AclToken Filled(AclToken token, AclTokenRequest body, AclView acl) => token with
    {
        Description = body.Description,
        Grants = body.ResolveGrants(acl),
        Roles = AclLink.Resolve(body.Roles, "role", acl.Role, acl.RoleByName),
    };

    private static DateTimeOffset? Expiration(AclTokenRequest body, DateTimeOffset now)
    {
        if (body.ExpirationTtl > TimeSpan.Zero && body.ExpirationTime is not null)
            throw ApiException.BadRequest("Expiration TTL and Expiration Time cannot both be set");
        if ((body.ExpirationTtl > TimeSpan.Zero ? now + body.ExpirationTtl : body.ExpirationTime) is not { } end)
            return null;
        return end - now < MinTtl
            ? throw ApiException.BadRequest($"ExpirationTime cannot be less than {DurationText.Format(MinTtl)} in the future")
            : end;
    }
}
