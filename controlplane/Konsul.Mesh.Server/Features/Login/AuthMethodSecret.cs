using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>A field of an auth method's <c>Config</c> that is stored encrypted and never returned.</summary>
/// <param name="purpose">Part of the cipher's context, and so of the stored format.</param>
/// <param name="path">The names that lead to the field.</param>
internal sealed class AuthMethodSecret(string purpose, params string[] path)
{
    /// <summary>Shown in place of a secret. An update sends it back to keep the stored one.</summary>
    public const string Hidden = "<hidden>";

    public static AuthMethodSecret BindPassword { get; } = new("bind-password", LdapConfig.PasswordField);

    public static AuthMethodSecret ClientSecret { get; } = new("client-secret", "OIDCClientSecret");

    public static AuthMethodSecret ClientKey { get; } = new("client-key", "OIDCClientAssertion", "PrivateKey", "PemKey");

    public static IReadOnlyList<AuthMethodSecret> All { get; } = [BindPassword, ClientSecret, ClientKey];

    /// <summary>The value of a field, in whatever case its names were written; null if it is absent or empty.</summary>
    public static JsonNode? Find(JsonNode? config, params string[] path)
    {
        var field = path.Aggregate(config, static (parent, name) =>
            (parent as JsonObject)?.FirstOrDefault(member => member.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value);
        return field is null || field.ToString().Length == 0 ? null : field;
    }

    public static void Hide(JsonNode? field) => Replace(field, Hidden);

    public void HideIn(JsonObject config) => Hide(Find(config, path));

    /// <summary>The method with this field as it is to be stored.</summary>
    /// <param name="kept">The stored method, if it sends the secret to the same place; null otherwise.</param>
    /// <param name="destination">The settings that determine that place, for the error.</param>
    /// <exception cref="FormatException">The field is <see cref="Hidden"/>, and there is no secret to keep.</exception>
    public async Task<AclAuthMethod> SealAsync(
        AclAuthMethod method, AclAuthMethod? kept, string destination, IDataCipher cipher, CancellationToken cancellation)
    {
        var config = JsonNode.Parse(method.Config)!;
        if (Find(config, path) is not { } field)
            return method;

        if (field.ToString() == Hidden)
        {
            // Otherwise an update could have the secret sent to a server of the writer's choice.
            var stored = kept is null ? null : Find(JsonNode.Parse(kept.Config), path);
            Replace(field, stored?.ToString() ?? throw new FormatException(
                $"{string.Join('.', path)} must be given again when {destination} change"));
        }
        else
        {
            var ciphertext = await cipher.EncryptAsync(Encoding.UTF8.GetBytes(field.ToString()), ContextOf(method), cancellation);
            Replace(field, Convert.ToBase64String(ciphertext));
        }

        return method with { Config = config.ToJsonString() };
    }

    /// <returns>The plain text of a stored method's secret; empty if it has none.</returns>
    public string Open(AclAuthMethod method, IDataCipher cipher) => Find(JsonNode.Parse(method.Config), path) is { } stored
        ? Encoding.UTF8.GetString(cipher.Decrypt(Convert.FromBase64String(stored.ToString()), ContextOf(method)))
        : "";

    private static void Replace(JsonNode? field, string value)
    {
        if (field?.Parent is { } parent)
            parent[field.GetPropertyName()] = value;
    }

    private string ContextOf(AclAuthMethod method) => $"auth-method/{method.Id}/{purpose}";
}
