using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text;

/// <summary>LDAP distinguished names (RFC 4514).</summary>
public static partial class DistinguishedName
{
    /// <summary>One spelling for all that differ in case, insignificant spaces, escapes or the order within a multi-valued RDN.</summary>
    /// <returns>Null if the text is not a distinguished name.</returns>
    public static string? Normalize(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var (names, parts) = (new List<string>(), new List<string>());
        for (var match = Attribute().Match(text); match.Success; match = match.NextMatch())
        {
            var words = Unescape(match.Groups["value"].Value).Split(' ', StringSplitOptions.RemoveEmptyEntries);
            parts.Add($"{match.Groups["type"].Value}={Special().Replace(string.Join(' ', words), @"\$0")}".ToLowerInvariant());
            var separator = match.Groups["separator"].Value;
            if (separator == "+")
                continue;
            names.Add(string.Join('+', parts.Order(StringComparer.Ordinal)));
            parts.Clear();
            if (separator.Length == 0)
                return string.Join(',', names);
        }

        return null;
    }

    /// <summary>Consecutive hex escapes are the bytes of UTF-8 text.</summary>
    private static string Unescape(string value) => Escape().Replace(value, static match => match.Groups["byte"] is { Success: true } hex
        ? Encoding.UTF8.GetString([.. hex.Captures.Select(c => byte.Parse(c.Value, NumberStyles.HexNumber, CultureInfo.InvariantCulture))])
        : match.Value[1..]);

    [GeneratedRegex(@"\G *(?<type>[A-Za-z0-9][A-Za-z0-9.-]*) *=(?<value>(?>[^\\,+]|\\.)*)(?<separator>[,+]|\z)")]
    private static partial Regex Attribute();

    [GeneratedRegex(@"(?:\\(?<byte>[0-9A-Fa-f]{2}))+|\\.")]
    private static partial Regex Escape();

    [GeneratedRegex("""[\\,+";<>]""")]
    private static partial Regex Special();
}
