namespace Konsul.Mesh.Model.Chains;

/// <summary>A Host or :authority as routes are keyed: lower case, without port and trailing dot (CVE-2021-39155).</summary>
public static class HostName
{
    public static string Of(string? authority)
    {
        var host = authority.AsSpan().Trim();
        if (host.StartsWith("["))
        {
            var end = host.IndexOf(']');
            host = end < 0 ? host : host[..(end + 1)];
        }
        else if (host.LastIndexOf(':') is var colon and >= 0)
        {
            host = host[..colon];
        }

        host = host.TrimEnd('.');
        return (host.Length == authority?.Length ? authority : host.ToString()).ToLowerInvariant();
    }

    /// <summary>The authority's port, or else the scheme's.</summary>
    public static int PortOf(string? authority, bool isTls) =>
        ushort.TryParse(authority.AsSpan(authority.AsSpan().LastIndexOf(':') + 1), out var port) ? port : isTls ? 443 : 80;
}
