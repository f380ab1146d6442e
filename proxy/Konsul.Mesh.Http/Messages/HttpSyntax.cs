using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;

namespace Konsul.Mesh.Http.Messages;

/// <summary>Rules of RFC 9110 that HTTP/1.1 and HTTP/2 share.</summary>
public static class HttpSyntax
{
    /// <summary>The valid characters of a field name (RFC 9110 section 5.6.2).</summary>
    public const string TokenChars = "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    private static readonly SearchValues<char> Token = SearchValues.Create(TokenChars);
    private static readonly SearchValues<char> LineEnds = SearchValues.Create("\r\n\0");

    /// <summary>Visible ASCII: all that a request target may hold.</summary>
    private static readonly SearchValues<char> TargetChars = SearchValues.Create([.. Enumerable.Range(0x21, 0x5E).Select(c => (char)c)]);

    public static bool IsValidTarget(ReadOnlySpan<char> target) => !target.ContainsAnyExcept(TargetChars);

    /// <summary>False for a field value with CR, LF or NUL, which could end the field early.</summary>
    public static bool IsValidValue(ReadOnlySpan<char> value) => !value.ContainsAny(LineEnds);

    /// <summary>The exact path and query.</summary>
    /// <exception cref="HttpRequestException">The target is missing or invalid.</exception>
    public static ReadOnlySpan<char> TargetOf(HttpRequestMessage request, SendOptions options)
    {
        var uri = request.RequestUri ?? throw InvalidRequest("missing request URI");
        var target = options.PathAndQuery is { } own ? own
            : uri.OriginalString.IndexOf('/', "http://".Length) is > 0 and var prefix ? uri.OriginalString.AsSpan(prefix)
            : uri.PathAndQuery;
        return !IsValidTarget(target) ? throw InvalidRequest("invalid character in the request target") : target;
    }

    /// <exception cref="HttpRequestException">The value contains CR, LF or NUL.</exception>
    public static void ValidateValue(string name, string value)
    {
        if (!IsValidValue(value))
        {
            throw InvalidRequest($"CR, LF or NUL in header {name}");
        }
    }

    /// <summary>Compares field names, ignoring case. Most differ in their length or first letter.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool IsSameName(string name, string other) =>
        name.Length == other.Length && (name.Length == 0 || ((name[0] ^ other[0]) & ~0x20) == 0) && Is(name, other);

    public static bool IsConnectionSpecific(string name) => name.Length switch
    {
        7 => IsSameName(name, "Upgrade"),
        10 => IsSameName(name, "Connection") || IsSameName(name, "Keep-Alive"),
        14 => IsSameName(name, "Content-Length"),
        16 => IsSameName(name, "Proxy-Connection"),
        17 => IsSameName(name, "Transfer-Encoding"),
        _ => false,
    };

    /// <summary>
    /// Whether a method only reads (RFC 9110 section 9.2.1). No other is sent again, without a route's consent, once the upstream may have
    /// read it: a second DELETE gets 404, and a second PUT can undo another client's write.
    /// </summary>
    public static bool IsSafe(string method) => method is "GET" or "HEAD" or "OPTIONS" or "TRACE";

    /// <summary>Framing and routing fields, which are forbidden in trailers (RFC 9110 section 6.5.1).</summary>
    public static bool IsFraming(string name) =>
        Is(name, "content-length") || Is(name, "transfer-encoding") || Is(name, "trailer") || Is(name, "host") || Is(name, "connection");

    /// <inheritdoc cref="IsFraming(string)"/>
    public static bool IsFraming(ReadOnlySpan<byte> name) =>
        name.Length is 4 or 7 or 10 or 14 or 17 && IsFraming(Encoding.ASCII.GetString(name));

    public static bool IsToken(ReadOnlySpan<char> name) => !name.IsEmpty && !name.ContainsAnyExcept(Token);

    private static HttpRequestException InvalidRequest(string why) => new(HttpRequestError.Unknown, $"The request cannot be sent: {why}.");

    private static bool Is(string name, string other) => name.Equals(other, StringComparison.OrdinalIgnoreCase);
}
