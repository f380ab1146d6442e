using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Vault;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>ACL tokens as Vault's API shows them.</summary>
internal sealed class VaultAuth(string datacenter, TimeProvider time)
{
    /// <summary>Responds to a login.</summary>
    public Task SendAsync(ApiContext context, AclToken token, AclView acl, JsonObject metadata)
    {
        var envelope = VaultApi.Envelope(null);
        envelope["auth"] = new JsonObject
        {
            ["client_token"] = token.SecretId,
            ["accessor"] = token.Id,
            ["policies"] = Policies(token, acl),
            ["token_policies"] = Policies(token, acl),
            ["metadata"] = metadata,
            ["lease_duration"] = Seconds(token.ExpirationTime - token.CreateTime),
            ["renewable"] = false,
            ["entity_id"] = "",
            ["token_type"] = "service",
            ["orphan"] = true,
            ["num_uses"] = 0,
        };
        return context.EnvelopeAsync(envelope);
    }

    public JsonObject Describe(AclToken token, AclView acl) => new()
    {
        ["id"] = token.SecretId,
        ["accessor"] = token.Id,
        ["display_name"] = token.AuthMethod.Length > 0 ? token.AuthMethod : "token",
        ["policies"] = Policies(token, acl),
        ["creation_time"] = token.CreateTime.ToUnixTimeSeconds(),
        ["creation_ttl"] = Seconds(token.ExpirationTime - token.CreateTime),
        ["issue_time"] = token.CreateTime.UtcDateTime,
        ["expire_time"] = token.ExpirationTime?.UtcDateTime,
        ["ttl"] = Seconds(token.ExpirationTime - time.GetUtcNow()),
        ["explicit_max_ttl"] = 0,
        ["renewable"] = false,
        ["meta"] = null,
        ["entity_id"] = "",
        ["type"] = "service",
        ["orphan"] = true,
        ["num_uses"] = 0,
    };

    /// <summary>Rounded up, because zero means that there is no limit.</summary>
    private static long Seconds(TimeSpan? duration) => duration is { } value ? Math.Max((long)Math.Ceiling(value.TotalSeconds), 1) : 0;

    private JsonArray Policies(AclToken token, AclView acl) =>
        VaultApi.Strings(acl.PoliciesOf(token, datacenter).Select(policy => policy.Name).Order(StringComparer.Ordinal));
}
