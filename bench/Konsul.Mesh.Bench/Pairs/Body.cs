namespace Konsul.Mesh.Bench.Pairs;

/// <summary>A response body of the app, identical for every pair.</summary>
internal sealed record Body(string Name, string Path, byte[] Bytes)
{
    public static readonly Body Small = new("34 B", "/small", "Hello from the app of the bench !\n"u8.ToArray());

    public static readonly Body Chunked = Small with { Name = "34 B, chunked", Path = "/chunked" };

    public static readonly Body Large = new("16 KB", "/large", Pattern(16 * 1024));

    public static readonly Body Huge = new("100 KB", "/huge", Pattern(100 * 1024));

    public static readonly Body Download = new("1 MB", "/download", Pattern(1024 * 1024));

    /// <summary>The response to any request under its path, sent after the request body has been read.</summary>
    public static readonly Body Api =
        new("JSON", "/api/", [.. "{\"id\":48213,\"status\":\"shipped\",\"note\":\""u8, .. Pattern(470), .. "\"}"u8]);

    /// <summary>Sent with status 500.</summary>
    public static readonly Body Error = new("error", "/api/error", """{"error":"the order database is unavailable"}"""u8.ToArray());

    private static byte[] Pattern(int length)
    {
        var bytes = new byte[length];
        for (var i = 0; i < length; i++)
        {
            bytes[i] = (byte)('a' + (i * 31 % 26));
        }

        return bytes;
    }
}
