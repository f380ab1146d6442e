using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Features.Vault;

namespace Konsul.Mesh.Server.Features.Login.AppRole;

/// <summary>Generates, lists, shows and destroys the secret IDs of a role.</summary>
internal sealed class SecretIdHandlers(ReplicatedState state, IDataCipher cipher, TimeProvider time)
{
    private const int MaxMetadataLength = 4096;

    public async Task GenerateAsync(ApiContext context, StoredRole role)
    {
        var body = await VaultRequest.ReadAsync(context, "ttl", "num_uses", "metadata");
        var (ttl, uses) = (body.Duration("ttl") ?? role.SecretIdTtl, body.Number("num_uses") ?? role.SecretIdUses);
        if (role.SecretIdTtl > TimeSpan.Zero && (ttl == TimeSpan.Zero || ttl > role.SecretIdTtl))
            throw ApiException.BadRequest("ttl must not be longer than the role's secret_id_ttl");
        if (role.SecretIdUses > 0 && (uses == 0 || uses > role.SecretIdUses))
            throw ApiException.BadRequest("num_uses must not be higher than the role's secret_id_num_uses");

        var (value, now, metadata) = (SecretIds.New(), time.GetUtcNow(), ParseMetadata(body.Text("metadata")));
        var key = AppRoleJson.SecretKey(role, value);
        var seal = await cipher.EncryptAsync(default, StoredSecretId.SealContext(key), context.Aborted);
        var secret = new StoredSecretId(SecretIds.New(), now, ttl > TimeSpan.Zero ? now + ttl : null, uses, metadata, seal);
        context.AuditResource($"approle_secret_id:{secret.Accessor}");
        var write = AppRoleJson.Secrets.Write(secret, key) with { Ttl = ttl };
        await state.ProposeAsync(write, context.Aborted);
        var data = Summary(secret);
        data["secret_id"] = value;
        await context.DataAsync(data);
    }

    public Task ListAsync(ApiContext context, StoredRole role) =>
        context.KeysAsync(All(role).Select(entry => entry.Secret.Accessor).Order(StringComparer.Ordinal));

    public async Task LookupAsync(ApiContext context, StoredRole role, bool byAccessor)
    {
        var (_, secret) = await FindAsync(context, role, byAccessor) ?? throw NotFound();
        var data = Summary(secret);
        data["creation_time"] = secret.Created.UtcDateTime;
        data["expiration_time"] = (secret.Expires ?? default).UtcDateTime;
        data["metadata"] = JsonSerializer.SerializeToNode(secret.Metadata, AppRoleJson.Default.DictionaryStringString);
        await context.DataAsync(data);
    }

    /// <summary>As in Vault, an unknown secret ID is not an error, but an unknown accessor is.</summary>
    public async Task DestroyAsync(ApiContext context, StoredRole role, bool byAccessor)
    {
        if (await FindAsync(context, role, byAccessor) is var (key, _))
            await state.ProposeAsync(AppRoleJson.Secrets.Delete(key), context.Aborted);
        else if (byAccessor)
            throw NotFound();
        await context.NoContentAsync();
    }

    private static ApiException NotFound() => ApiException.NotFound("The role has no such secret ID");

    private static JsonObject Summary(StoredSecretId secret) => new()
    {
        ["secret_id_accessor"] = secret.Accessor,
        ["secret_id_ttl"] = (long)((secret.Expires - secret.Created)?.TotalSeconds ?? 0),
        ["secret_id_num_uses"] = secret.UsesLeft,
    };

    private static Dictionary<string, string> ParseMetadata(string? text)
    {
        var invalid = $"The field \"metadata\" must hold a JSON object of strings, as text of at most {MaxMetadataLength} characters";
        try
        {
            return string.IsNullOrEmpty(text) ? []
                : text.Length <= MaxMetadataLength
                    && JsonSerializer.Deserialize(text, AppRoleJson.Default.DictionaryStringString) is { } map
                    && map.Values.All(value => value is not null) ? map
                : throw ApiException.BadRequest(invalid);
        }
        catch (JsonException)
        {
            throw ApiException.BadRequest(invalid);
        }
    }

    private async Task<(string Key, StoredSecretId Secret)?> FindAsync(ApiContext context, StoredRole role, bool byAccessor)
    {
        var field = byAccessor ? "secret_id_accessor" : "secret_id";
        var value = (await VaultRequest.ReadAsync(context, field)).Required(field).Trim();
        var key = byAccessor ? All(role).FirstOrDefault(entry => entry.Secret.Accessor == value).Key : AppRoleJson.SecretKey(role, value);
        if (key is null || Read(key) is not { } secret)
            return null;
        context.AuditResource($"approle_secret_id:{secret.Accessor}");
        return (key, secret);
    }

    private IEnumerable<(string Key, StoredSecretId Secret)> All(StoredRole role) =>
        from key in AppRoleJson.Secrets.Ids(state.View)
        where key.StartsWith(role.RoleId, StringComparison.Ordinal)
        let secret = Read(key)
        where secret is not null
        select (key, secret);

    /// <summary>The leader deletes an expired record, but a new leader starts its TTL again.</summary>
    private StoredSecretId? Read(string key) =>
        AppRoleJson.Secrets.Read(state.View, key) is { } secret && !(secret.Expires <= time.GetUtcNow()) ? secret : null;
}
