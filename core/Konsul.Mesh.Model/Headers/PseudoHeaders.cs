namespace Konsul.Mesh.Model.Headers;

/// <summary>HTTP/2's request pseudo-headers (RFC 9113 section 8.3.1), which rules can name for a request of any HTTP version.</summary>
public static class PseudoHeaders
{
    /// <summary>Splits a typed <c>NAME:VALUE</c>. The name <c>:authority</c> becomes Host.</summary>
    public static string[] SplitField(string field) =>
        (field.StartsWith(":authority:", StringComparison.OrdinalIgnoreCase) ? $"Host{field[":authority".Length..]}" : field)
            .Split(':', 2, StringSplitOptions.TrimEntries);

    /// <param name="target">The path and query.</param>
    /// <returns>Null for any other name.</returns>
    public static string? ValueOf(string name, string method, string scheme, string? host, string target) => name.ToLowerInvariant() switch
    {
        ":method" => method,
        ":scheme" => scheme,
        ":authority" => host,
        ":path" => target,
        _ => null,
    };
}
