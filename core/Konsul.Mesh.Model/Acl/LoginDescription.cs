using System.Text.Json;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Model.Acl;

/// <summary>The description of a token that came from a login. As in Consul, it ends with the login's metadata as JSON.</summary>
public static class LoginDescription
{
    /// <summary>The key under which the methods for people record who logged in. They overwrite a value that the client sends.</summary>
    public const string UsernameKey = "username";

    private const string Text = "token created via login";
    private const string Prefix = Text + ": ";

    public static string Of(JsonObject metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        return metadata.Count == 0 ? Text : Prefix + metadata.ToJsonString();
    }

    /// <param name="method">The auth method that issued the token, if any.</param>
    /// <returns>The verified name of the person who logged in; null for any other token.</returns>
    public static string? UsernameOf(AclToken token, AclAuthMethod? method)
    {
        ArgumentNullException.ThrowIfNull(token);
        var isForPeople = method?.Type is AclAuthMethod.LdapType or AclAuthMethod.OidcType;
        if (!isForPeople || !token.Description.StartsWith(Prefix, StringComparison.Ordinal))
            return null;
        try
        {
            var metadata = JsonElement.Parse(token.Description.AsSpan(Prefix.Length));
            var hasName = metadata.ValueKind == JsonValueKind.Object && metadata.TryGetProperty(UsernameKey, out _);
            return hasName ? metadata.GetProperty(UsernameKey).ToString() : null;
        }
        catch (JsonException)
        {
            // An operator has edited the description.
            return null;
        }
    }
}
