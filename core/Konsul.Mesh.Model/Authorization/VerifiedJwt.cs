using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>A JWT that passed validation. Not thread-safe until its claims have been read.</summary>
/// <param name="payload">The payload as it was signed, in base64url.</param>
/// <param name="expires">The <c>exp</c> claim.</param>
public sealed class VerifiedJwt(string payload, DateTimeOffset expires)
{
    private JsonElement? _claims;

    public VerifiedJwt(JsonElement claims, string payload, DateTimeOffset expires)
        : this(payload, expires) => _claims = claims;

    /// <summary>The payload, decoded on first use, because many rules read no claim.</summary>
    public JsonElement Claims => _claims ??= JsonElement.Parse(Base64Url.DecodeFromChars(payload));

    public string Payload => payload;

    public DateTimeOffset Expires => expires;

    /// <summary>The claim at a path of nested names; null if there is none.</summary>
    public JsonElement? Find(params IEnumerable<string> path)
    {
        ArgumentNullException.ThrowIfNull(path);
        var claim = Claims;
        foreach (var name in path)
        {
            if (claim.ValueKind != JsonValueKind.Object || !claim.TryGetProperty(name, out claim))
                return null;
        }

        return claim;
    }

    /// <summary>The claim with this name or, if it starts with a slash, at this JSON pointer (RFC 6901); null if there is none.</summary>
    public JsonElement? Select(string selector)
    {
        ArgumentNullException.ThrowIfNull(selector);
        if (!selector.StartsWith('/'))
            return Find(selector);
        var claim = Claims;
        foreach (var token in selector[1..].Split('/'))
        {
            var name = Unescape(token);
            if (claim.ValueKind == JsonValueKind.Array && name is not ['0', _, ..]
                && int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var index) && index < claim.GetArrayLength())
                claim = claim[index];
            else if (claim.ValueKind != JsonValueKind.Object || !claim.TryGetProperty(name, out claim))
                return null;
        }

        return claim;
    }

    /// <summary>The name of the top-level claim that a selector of <see cref="Select"/> reads.</summary>
    public static string RootOf(string selector)
    {
        ArgumentNullException.ThrowIfNull(selector);
        return selector.StartsWith('/') ? Unescape(selector.Split('/')[1]) : selector;
    }

    private static string Unescape(string token) =>
        token.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal);
}
