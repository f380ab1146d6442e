using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Vault;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Login.AppRole;

/// <summary><c>/v1/auth/approle/role</c>. Writes need <c>acl:write</c>, because a role can carry any policy.</summary>
internal sealed class AppRoleEndpoints(AclApi api, ReplicatedState state, IDataCipher cipher, TimeProvider time) : IEndpoints
{
    private const int MaxNameLength = 128;

    private static readonly string[] Fields =
        ["token_policies", "policies", "token_ttl", "token_max_ttl", "secret_id_ttl", "secret_id_num_uses"];

    /// <summary>Client libraries send every field, so these are accepted with the values that describe what always happens here.</summary>
    private static readonly (string Field, string[] Values)[] Fixed =
    [
        ("bind_secret_id", ["true"]), ("local_secret_ids", ["false", "true"]), ("token_no_default_policy", ["false", "true"]),
        ("token_type", ["default", "service"]), ("token_num_uses", ["0"]), ("token_explicit_max_ttl", ["0"]), ("token_period", ["0"]),
        ("period", ["0"]), ("token_bound_cidrs", []), ("secret_id_bound_cidrs", []),
    ];

    private readonly SecretIdHandlers _secrets = new(state, cipher, time);

    public IEnumerable<ApiRoute> Routes =>
    [
        Route("/v1/auth/approle/role"),
        Route("/v1/auth/approle/role/").Write(AclApi.Writes, HandleAsync).Delete(AclApi.Writes, HandleAsync),
    ];

    /// <summary>Vault ignores the case of role names.</summary>
    private static string NameOf(string text) =>
        text.Length is > 0 and <= MaxNameLength && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.')
            ? text.ToLowerInvariant()
            : throw ApiException.BadRequest($"A role name must have 1 to {MaxNameLength} letters, digits, '-', '_' or '.'");

    private static JsonObject Describe(StoredRole role) => new()
    {
        ["bind_secret_id"] = true,
        ["secret_id_num_uses"] = role.SecretIdUses,
        ["secret_id_ttl"] = (long)role.SecretIdTtl.TotalSeconds,
        ["token_max_ttl"] = (long)role.TokenMaxTtl.TotalSeconds,
        ["token_num_uses"] = 0,
        ["token_policies"] = VaultApi.Strings(role.Policies),
        ["token_ttl"] = (long)role.TokenTtl.TotalSeconds,
        ["token_type"] = "default",
    };

    /// <summary>Omitted fields keep their values.</summary>
    private static StoredRole Update(StoredRole old, VaultRequest body, AclView acl)
    {
        if (body.List("token_policies") is not null && body.List("policies") is not null)
            throw ApiException.BadRequest("Set token_policies or its alias policies, not both");
        var policies = body.List("token_policies") ?? body.List("policies");
        if (policies?.FirstOrDefault(name => acl.PolicyByName(name) is null) is { } unknown)
            throw ApiException.BadRequest($"The ACL policy \"{JsonValues.Shown(unknown)}\" does not exist");
        var role = new StoredRole(
            old.RoleId, policies?.Distinct().ToArray() ?? old.Policies, body.Duration("token_ttl") ?? old.TokenTtl,
            body.Duration("token_max_ttl") ?? old.TokenMaxTtl, body.Duration("secret_id_ttl") ?? old.SecretIdTtl,
            body.Number("secret_id_num_uses") ?? old.SecretIdUses);
        if (role.Policies.Length == 0)
            throw ApiException.BadRequest("The field \"token_policies\" must name at least one ACL policy");
        return role.TokenMaxTtl == TimeSpan.Zero || role.TokenTtl <= role.TokenMaxTtl
            ? role
            : throw ApiException.BadRequest("token_ttl must not be greater than token_max_ttl");
    }

    private ApiRoute Route(string pattern) =>
        VaultApi.Route(pattern).Get(AclApi.Reads, HandleAsync).On("LIST", AclApi.Reads, HandleAsync);

    private async Task HandleAsync(ApiContext context)
    {
        api.RequireEnabled();
        await state.BarrierAsync(context.Aborted);
        var method = context.Http.Request.Method switch
        {
            "GET" or "LIST" => context.IsList() ? "LIST" : "GET",
            "PUT" => "POST",
            var other => other,
        };
        if (method == "LIST" && context.Parameter.Length == 0)
        {
            await context.KeysAsync(AppRoleJson.Roles.Ids(state.View));
            return;
        }

        var path = context.Parameter.TrimEnd('/').Split('/');
        var name = NameOf(path[0]);
        var stored = AppRoleJson.Roles.Read(state.View, name);
        StoredRole Role() =>
            stored ?? throw (method == "GET" ? VaultApi.NotFound() : ApiException.NotFound($"role \"{name}\" does not exist"));
        await ((method, path[1..]) switch
        {
            ("GET", []) => context.DataAsync(Describe(Role())),
            ("POST", []) => WriteAsync(context, name),
            ("DELETE", []) => DeleteAsync(context, name),
            ("GET", ["role-id"]) => context.DataAsync(new JsonObject { ["role_id"] = Role().RoleId }),
            ("POST", ["secret-id"]) => _secrets.GenerateAsync(context, Role()),
            ("LIST", ["secret-id"]) => _secrets.ListAsync(context, Role()),
            ("POST", ["secret-id" or "secret-id-accessor", "lookup"]) => _secrets.LookupAsync(context, Role(), path[1] != "secret-id"),
            ("POST" or "DELETE", ["secret-id" or "secret-id-accessor", "destroy"]) =>
                _secrets.DestroyAsync(context, Role(), path[1] != "secret-id"),
            _ => throw new ApiException(405, "unsupported operation"),
        });
    }

    private async Task WriteAsync(ApiContext context, string name)
    {
        var body = await VaultRequest.ReadAsync(context, [.. Fields, .. Fixed.Select(f => f.Field)]);
        foreach (var (field, values) in Fixed)
        {
            if (body.List(field)?.Except(values, StringComparer.OrdinalIgnoreCase).Any() == true)
                throw ApiException.BadRequest($"Only {field}={values.FirstOrDefault("\"\"")} is supported");
        }

        Batch write;
        do
        {
            var view = state.View;
            var old = AppRoleJson.Roles.Read(view, name) ?? new StoredRole(SecretIds.New(), [], default, default, default, 0);
            var index = AppRoleJson.Roles.IndexOf(view, name);
            var set = AppRoleJson.Roles.Write(Update(old, body, view.Acl), name, index);
            write = new Batch { Commands = [set, AppRoleJson.RoleNames.Write(name, old.RoleId)] };
        }
        while (!await state.CheckAndSetAsync(write, context.Aborted));
        await context.NoContentAsync();
    }

    private async Task DeleteAsync(ApiContext context, string name)
    {
        while (state.View is var view && AppRoleJson.Roles.Read(view, name) is { } role)
        {
            var delete = new Batch
            {
                Commands =
                [
                    AppRoleJson.Roles.Delete(name, AppRoleJson.Roles.IndexOf(view, name)),
                    AppRoleJson.RoleNames.Delete(role.RoleId),
                    AppRoleJson.Secrets.Delete($"{role.RoleId}/") with { Recurse = true },
                ],
            };
            if (await state.CheckAndSetAsync(delete, context.Aborted))
                break;
        }

        await context.NoContentAsync();
    }
}
