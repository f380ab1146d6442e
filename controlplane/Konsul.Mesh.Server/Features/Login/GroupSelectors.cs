using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Makes selectors compare LDAP names as a directory does: without regard to case, spaces and escapes.</summary>
internal static partial class GroupSelectors
{
    /// <summary>The selector with the normalized DN in place of every string that names the user or one of the user's groups.</summary>
    public static string Normalize(string selector, JsonObject identity) => Literal().Replace(selector, match =>
    {
        var text = match.Value[0] == '"' ? Escaped().Replace(match.Value[1..^1], "$1") : match.Value[1..^1];
        return DistinguishedName.Normalize(text) is { } dn
            && identity["groups"]!.AsArray().Append(identity["user"]!["dn"]).Any(n => (string?)n == dn)
            ? $"\"{dn.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\""
            : match.Value;
    });

    [GeneratedRegex("""
        "(?:[^"\\]|\\.)*"|`[^`]*`
        """, RegexOptions.Singleline)]
    private static partial Regex Literal();

    [GeneratedRegex(@"\\(.)", RegexOptions.Singleline)]
    private static partial Regex Escaped();
}
