using System.Text;
using Konsul.Mesh.Bench.Certificates;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>The headers that an HTTP client library sends, in its order and spelling.</summary>
/// <param name="Headers">
/// <c>{app}</c> stands for the application's headers, <c>{type}</c> for <c>Content-Type</c> and <c>{length}</c> for the body's framing.
/// </param>
/// <param name="IsChunked">Whether it sends bodies without a length.</param>
/// <param name="IsLowerCase">Whether header names are in lower case.</param>
/// <param name="SendsZeroLength">Whether a GET has <c>Content-Length: 0</c>.</param>
internal sealed record ClientTemplate(
    string Name, string[] Headers, bool IsChunked = false, bool IsLowerCase = false, bool SendsZeroLength = false)
{
    private const string Host = $"Host: {MeshCertificates.ServerName}";
    private const string KeepAlive = "Connection: keep-alive";
    private const int MinHeaders = 12;
    private const int ChunkBytes = 16 * 1024;

    public static readonly ClientTemplate Curl =
        new("curl", [Host, "User-Agent: curl/7.88.1", "Accept: */*", "{app}", "{type}", "{length}"]);

    public static readonly IReadOnlyList<ClientTemplate> All =
    [
        Curl,
        new("node-fetch",
            [
                Host, KeepAlive, "{app}", "{type}", "Accept: */*", "Accept-Language: *", "Sec-Fetch-Mode: cors", "User-Agent: node",
                "Accept-Encoding: gzip, deflate", "{length}",
            ],
            IsLowerCase: true),
        new("node-http", ["{app}", "{type}", Host, KeepAlive, "{length}"], IsChunked: true),
        new("python",
            [
                Host, "User-Agent: python-requests/2.34.2", "Accept-Encoding: gzip, deflate", "Accept: */*", KeepAlive,
                "{app}", "{length}", "{type}",
            ]),
        new("java",
            [
                "Connection: Upgrade, HTTP2-Settings", "{length}", Host, "HTTP2-Settings: AAEAAEAAAAIAAAAAAAMAAAAAAAQBAAAAAAUAAEAAAAYABgAA",
                "Upgrade: h2c", "User-Agent: Java-http-client/17.0.15", "{app}", "{type}",
            ],
            SendsZeroLength: true),
        new("dotnet", [Host, "{app}", "{length}", "{type}; charset=utf-8"], IsChunked: true),
        new("browser",
            [
                Host, KeepAlive, "{length}", "sec-ch-ua-platform: \"Linux\"", "{app}",
                "User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
                "sec-ch-ua: \"Chromium\";v=\"140\", \"Not=A?Brand\";v=\"24\"", "{type}", "sec-ch-ua-mobile: ?0", "Accept: */*",
                "Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors", "Sec-Fetch-Dest: empty",
                $"Referer: https://{MeshCertificates.ServerName}/orders", "Accept-Encoding: gzip, deflate, br, zstd",
                "Accept-Language: en-US,en;q=0.9", "Cookie: session=4f1c9a7be2d84c0f9b35a6d17e80c2aa; theme=dark; consent=necessary",
            ]),
    ];

    /// <summary>A GET, or a POST of <paramref name="bodyBytes"/> of JSON, with at least a dozen headers.</summary>
    /// <param name="seed">Selects the token and the trace and request IDs.</param>
    /// <param name="extra">Further header lines of the application.</param>
    public RawRequest Create(int seed, string target, int bodyBytes = 0, params string[] extra)
    {
        var body = AppData.Json(bodyBytes);
        var hasBody = bodyBytes > 0;
        var own = Headers.SelectMany<string, string>(header => header switch
        {
            "{length}" when hasBody && IsChunked => ["Transfer-Encoding: chunked"],
            "{length}" => hasBody || SendsZeroLength ? [$"Content-Length: {bodyBytes}"] : [],
            _ when header.StartsWith("{type}", StringComparison.Ordinal) =>
                hasBody ? [header.Replace("{type}", "Content-Type: application/json", StringComparison.Ordinal)] : [],
            _ => [header],
        }).ToArray();
        var app = AppData.Headers(seed).Take(Math.Max(3, MinHeaders - (own.Length - 1))).Concat(extra);
        var headers = own.SelectMany(header => header == "{app}" ? app : [header]).Select(h => IsLowerCase ? LowerName(h) : h);
        return new RawRequest(hasBody ? "POST" : "GET", target, [.. headers], body, hasBody && IsChunked ? Chunk(body) : body);
    }

    private static string LowerName(string header)
    {
        var colon = header.IndexOf(':', StringComparison.Ordinal);
        return header[..colon].ToLowerInvariant() + header[colon..];
    }

    private static byte[] Chunk(byte[] body) =>
    [
        .. body.Chunk(ChunkBytes).SelectMany(chunk => (byte[])[.. Encoding.ASCII.GetBytes($"{chunk.Length:x}\r\n"), .. chunk, .. "\r\n"u8]),
        .. "0\r\n\r\n"u8,
    ];
}
