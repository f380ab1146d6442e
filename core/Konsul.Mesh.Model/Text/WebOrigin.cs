using System.Globalization;

namespace Konsul.Mesh.Model.Text;

/// <summary>An origin (RFC 6454), or a pattern for one whose host is "*" or starts with "*.".</summary>
/// <param name="Port">0 for the default of a scheme other than http and https, such as those of mobile apps and browser extensions.</param>
public readonly record struct WebOrigin(string Scheme, string Host, int Port)
{
    /// <returns>Null unless the text is SCHEME://HOST[:PORT].</returns>
    public static WebOrigin? Parse(string text)
    {
        if (text.ToLowerInvariant().Split("://") is not [var scheme, var authority] || !Uri.CheckSchemeName(scheme))
            return null;
        var (parts, port) = (authority.Split(':', 2), scheme switch { "https" => 443, "http" => 80, _ => 0 });
        var isPortValid = parts.Length == 1
            || (int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out port) && port is > 0 and <= ushort.MaxValue);
        return isPortValid && (parts[0] == "*" || HostPatterns.IsValid(parts[0])) ? new(scheme, parts[0], port) : null;
    }

    public bool Covers(WebOrigin other) =>
        Scheme == other.Scheme && Port == other.Port && HostPatterns.Intersect(Host == "*" ? "" : Host, other.Host) == other.Host;
}
