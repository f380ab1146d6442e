namespace Konsul.Mesh.Cli.Api;

internal static class ApiPath
{
    /// <summary>A name as one path segment. Dot segments are escaped, because the server redirects a path that has them.</summary>
    public static string Segment(string name) =>
        name is "." or ".." ? name.Replace(".", "%2E", StringComparison.Ordinal) : Uri.EscapeDataString(name);

    /// <summary>Exactly this KV key. Its slashes stay, except those that would end an empty segment and so cause a redirect.</summary>
    public static string Key(string key)
    {
        var segments = key.Split('/');
        return string.Concat(segments.Select((s, i) => Segment(s) + (i == segments.Length - 1 ? "" : s.Length == 0 ? "%2F" : "/")));
    }

    /// <summary>The key or prefix that a user means: as in Consul's CLI, <c>/a/b</c> is <c>a/b</c>.</summary>
    public static string TypedKey(string? text) => text?.TrimStart('/') ?? "";

    /// <summary><c>source=…&amp;destination=…</c></summary>
    public static string Pair(string source, string destination) =>
        $"source={Uri.EscapeDataString(source)}&destination={Uri.EscapeDataString(destination)}";
}
