using System.Text;

namespace Konsul.Mesh.Http.Http1;

/// <summary>Common response header names, so that parsing them does not allocate.</summary>
internal static class KnownHeaders
{
    private static readonly string[] All =
    [
        "Accept-Ranges", "Access-Control-Allow-Credentials", "Access-Control-Allow-Headers", "Access-Control-Allow-Methods",
        "Access-Control-Allow-Origin", "Age", "Allow", "Cache-Control", "Connection", "Content-Disposition", "Content-Encoding",
        "Content-Language", "Content-Length", "Content-Location", "Content-Range", "Content-Security-Policy", "Content-Type", "Date", "ETag",
        "Expires", "Keep-Alive", "Last-Modified", "Link", "Location", "Pragma", "Referrer-Policy", "Retry-After", "Server", "Set-Cookie",
        "Strict-Transport-Security", "Trailer", "Transfer-Encoding", "Upgrade", "Vary", "Via", "WWW-Authenticate", "X-Content-Type-Options",
        "X-Frame-Options", "X-Powered-By", "X-Request-Id",
    ];

    private static readonly (int Index, int Initial)[][] ByLength =
    [
        .. Enumerable.Range(0, All.Max(name => name.Length) + 1).Select(length =>
            All.Index().Where(known => known.Item.Length == length).Select(known => (known.Index, known.Item[0] | 0x20)).ToArray()),
    ];

    public static int Count => All.Length;

    public static string NameAt(int index) => All[index];

    /// <returns>Below <see cref="Count"/>; -1 for an unknown name.</returns>
    public static int IndexOf(ReadOnlySpan<byte> name)
    {
        foreach (var (index, initial) in name.Length < ByLength.Length ? ByLength[name.Length] : [])
        {
            if ((name[0] | 0x20) == initial && Ascii.EqualsIgnoreCase(name, All[index]))
            {
                return index;
            }
        }

        return -1;
    }
}
