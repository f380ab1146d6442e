using System.Text.Json;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>
/// Recognizes a claim that the issuer left out or cut short to keep the token small. Read as it stands, such a token would pass a rule
/// that excludes the members of a group.
/// </summary>
public static class IncompleteClaims
{
    private const string Groups = "groups";

    /// <summary>Okta sends at most this many groups in a token, and does not say whether there are more.</summary>
    private const int OktaGroupLimit = 100;

    /// <param name="name">The name of a top-level claim.</param>
    /// <returns>What shows that the claim is incomplete; null if nothing does.</returns>
    public static string? Evidence(VerifiedJwt jwt, string name)
    {
        ArgumentNullException.ThrowIfNull(jwt);

        // OpenID Connect Core 1.0, section 5.6.2. Entra ID uses this above 200 groups.
        if (jwt.Find("_claim_names", name) is not null)
            return "the token names it in _claim_names";
        if (name != Groups)
            return null;

        if (jwt.Find(Groups) is { } groups)
            return IsAtOktaLimit(jwt, groups) ? "it has exactly 100 entries, the number at which Okta cuts it" : null;
        if (jwt.Find("hasgroups") is { } flag && IsTrue(flag))
            return "the token has hasgroups in its place";
        return jwt.Find("groups:src1") is null ? null : "the token has groups:src1 in its place";
    }

    private static bool IsTrue(JsonElement flag) =>
        flag.ValueKind == JsonValueKind.True || (flag.ValueKind == JsonValueKind.String && flag.ValueEquals("true"));

    /// <summary>Okta's issuers can have any domain, but the IDs of its tokens have a fixed prefix.</summary>
    private static bool IsAtOktaLimit(VerifiedJwt jwt, JsonElement groups)
    {
        if (groups.ValueKind != JsonValueKind.Array || groups.GetArrayLength() != OktaGroupLimit)
            return false;
        var tokenId = jwt.Find("jti")?.ToString() ?? "";
        return tokenId.StartsWith("ID.", StringComparison.Ordinal) || tokenId.StartsWith("AT.", StringComparison.Ordinal);
    }
}
