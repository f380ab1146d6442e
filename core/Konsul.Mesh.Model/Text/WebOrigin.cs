using System.Globalization;

namespace Konsul.Mesh.Model.Text;

/// <summary>An origin (RFC 6454), or a pattern for one whose host is "*" or starts with "*.".</summary>
public readonly record struct WebOrigin(bool IsHttps, string Host, int Port)
{
    /// <returns>Null unless the text is http[s]://HOST[:PORT].</returns>
    public static WebOrigin? Parse(string text)
    {
        if (text.ToLowerInvariant().Split("://") is not [("http" or "https") and var scheme, var authority])
            return null;
        var (parts, port) = (authority.Split(':', 2), scheme == "https" ? 443 : 80);
        var isPortValid = parts.Length == 1 || int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out port);
        return isPortValid && port is > 0 and <= ushort.MaxValue && (parts[0] == "*" || HostPatterns.IsValid(parts[0]))
            ? new(scheme == "https", parts[0], port)
            : null;
    }

    public bool Covers(WebOrigin other) =>
        IsHttps == other.IsHttps && Port == other.Port && HostPatterns.Intersect(Host == "*" ? "" : Host, other.Host) == other.Host;
}
