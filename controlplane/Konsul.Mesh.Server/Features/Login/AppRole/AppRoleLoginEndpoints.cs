using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Vault;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Login.AppRole;

/// <summary><c>/v1/auth/approle/login</c>: a token for a role ID and a secret ID.</summary>
internal sealed class AppRoleLoginEndpoints(
    AclApi api, ReplicatedState state, LoginService logins, VaultAuth auth, IDataCipher cipher, TimeProvider time) : IEndpoints
{
    private const string MethodName = "approle";
    private static readonly TimeSpan DefaultTtl = TimeSpan.FromHours(1);

    public IEnumerable<ApiRoute> Routes => [VaultApi.Route("/v1/auth/approle/login").Write(RouteRule.Anonymous, LoginAsync)];

    private static ApiException Invalid() => ApiException.BadRequest("invalid role or secret ID");

    private static JsonObject Metadata(string role, StoredSecretId secret) =>
        new(secret.Metadata.Select(m => KeyValuePair.Create(m.Key, (JsonNode?)m.Value))) { ["role_name"] = role };

    private async Task LoginAsync(ApiContext context)
    {
        api.RequireEnabled();
        context.AuditResource($"auth_method:{MethodName}");
        var body = await VaultRequest.ReadAsync(context, "role_id", "secret_id");
        var (roleId, secretId) = (body.Required("role_id").Trim(), body.Required("secret_id").Trim());
        await state.BarrierAsync(context.Aborted);
        var name = AppRoleJson.RoleNames.Read(state.View, roleId) ?? throw Invalid();
        context.AuditResource($"approle:{name}");

        // A lost CAS means that another login took a use, so the loop ends at the latest when none is left.
        while (true)
        {
            var view = state.View;
            var role = AppRoleJson.Roles.Read(view, name) is { } found && found.RoleId == roleId ? found : throw Invalid();
            var key = AppRoleJson.SecretKey(role, secretId);
            var now = time.GetUtcNow();
            if (AppRoleJson.Secrets.Read(view, key) is not { } secret || secret.Expires <= now)
                throw Invalid();
            _ = cipher.Decrypt(secret.Seal, StoredSecretId.SealContext(key));
            var token = NewToken(view, name, role, secret);
            var store = new SetAcl<AclToken> { Record = token, IsNew = true };
            var index = AppRoleJson.Secrets.IndexOf(view, key);
            Command command = secret.UsesLeft switch
            {
                0 => store,
                1 => new Batch { Commands = [AppRoleJson.Secrets.Delete(key, index), store] },
                _ => new Batch
                {
                    Commands =
                    [
                        AppRoleJson.Secrets.Write(secret with { UsesLeft = secret.UsesLeft - 1 }, key)
                            with { Cas = index, Ttl = secret.Expires - now ?? TimeSpan.Zero },
                        store,
                    ],
                },
            };
            if (await state.CheckAndSetAsync(command, context.Aborted))
            {
                context.AuditResource($"approle_secret_id:{secret.Accessor}");
                context.AuditResource($"token:{token.Id}");
                await auth.SendAsync(context, token, view.Acl, Metadata(name, secret));
                return;
            }
        }
    }

    private AclToken NewToken(StateView view, string name, StoredRole role, StoredSecretId secret)
    {
        var policies = role.Policies.Select(view.Acl.PolicyByName).OfType<AclPolicy>().Select(policy => policy.Id);
        var rights = new Bindings(AclGrants.None with { Policies = [.. policies] }, []);
        if (rights.IsNothing)
            throw new ApiException(403, "Permission denied: none of the role's policies exists");
        var ttl = role.TokenTtl > TimeSpan.Zero ? role.TokenTtl
            : role.TokenMaxTtl > TimeSpan.Zero && role.TokenMaxTtl < DefaultTtl ? role.TokenMaxTtl
            : DefaultTtl;
        return logins.NewToken(new AclAuthMethod { Id = MethodName, MaxTokenTtl = ttl }, rights, Metadata(name, secret));
    }
}
