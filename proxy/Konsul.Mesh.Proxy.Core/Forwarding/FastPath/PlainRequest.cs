using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// A request head that the fast path can copy: Kestrel and YARP would forward the same request, apart from the order of its fields and the
/// case of their names.
/// </summary>
/// <param name="Method">Upper case.</param>
/// <param name="TargetLength">In bytes.</param>
/// <param name="Head">A body of unknown length counts as chunked, in HTTP/2 too.</param>
internal readonly record struct PlainRequest(string Method, int TargetLength, PlainHead Head)
{
    public const int MaxHeadBytes = 16 * 1024;

    private static readonly PlainFields Fields = new(
        (FieldAction.Host, ["host"]),
        (FieldAction.Single, ["cookie"]),
        (FieldAction.Accept, ["accept"]),
        (FieldAction.Length, ["content-length"]),
        (FieldAction.Type, ["content-type"]),
        (FieldAction.Coding, ["transfer-encoding"]),
        (FieldAction.Connection, ["connection"]),
        (FieldAction.Upgrade, ["upgrade"]),
        (FieldAction.KeepAlive, ["keep-alive"]),
        (FieldAction.Dropped, ["http2-settings", "proxy-connection"]),
        (FieldAction.Alpn, ["alpn"]),
        (FieldAction.Te, ["te"]),
        (FieldAction.Trailer, ["trailer"]),
        (FieldAction.Credentials, ["authorization", "proxy-authorization"]),
        (FieldAction.FetchMode, ["sec-fetch-mode"]),
        (FieldAction.TraceParent, [TraceHeaders.TraceParent]),
        (FieldAction.B3, TraceHeaders.B3Names),
        (FieldAction.Expect, ["expect"]),
        (FieldAction.Special, [.. HeaderRules.HopByHopNames, HeaderRules.ForwardedClientCertificate, "x-content-length"]));

    /// <summary>Whether the client speaks HTTP/1.0. The copy says HTTP/1.1.</summary>
    public bool IsHttp10 { get; private init; }

    public bool HasBody => Head.IsChunked || Head.Length > 0;

    /// <summary>Content-Length, or 0.</summary>
    public long BodyLength => Math.Max(0, Head.Length);

    /// <summary>Whether an upstream may wait for a body unless it is told the length (RFC 9110 section 8.6).</summary>
    public bool NeedsLength => Method[0] == 'P';

    /// <summary>Whether it cannot simply be sent again when a reused connection turns out to be closed.</summary>
    public bool IsOnlyOnce => HasBody || !HttpSyntax.IsSafe(Method);

    private static ReadOnlySpan<byte> Version => " HTTP/1.1\r\n"u8;

    /// <param name="bytes">The start of the request.</param>
    /// <param name="hasHttp2Body">Whether it is an HTTP/2 request whose headers did not end the stream.</param>
    /// <param name="to">Empty; gets the head without its empty line.</param>
    /// <param name="request">Set if it is plain.</param>
    /// <param name="reason">Set if it is not.</param>
    /// <returns>Null when the head is plain so far but incomplete.</returns>
    public static bool? TryCopy(
        ReadOnlySpan<byte> bytes, bool hasHttp2Body, MessageBuffer to, out PlainRequest request, out FallbackReason reason)
    {
        (request, reason) = (default, FallbackReason.RequestLine);
        bytes = bytes[..Math.Min(bytes.Length, MaxHeadBytes)];
        bool? incomplete = bytes.Length < MaxHeadBytes ? null : false;
        if (MethodOf(bytes) is not { } method)
        {
            return false;
        }

        var line = bytes[..(bytes.IndexOf((byte)'\n') + 1)];
        if (line.IsEmpty)
        {
            return incomplete;
        }

        var length = line.Length - method.Length - 1 - Version.Length;
        var isHttp11 = line.EndsWith(Version);
        if (length <= 0 || !(isHttp11 || line.EndsWith(" HTTP/1.0\r\n"u8)) || line[method.Length + 1] != '/'
            || line.Slice(method.Length + 1, length).ContainsAnyExceptInRange((byte)'!', (byte)'~'))
        {
            return false;
        }

        var isPlain = Fields.TryCopy(bytes, line.Length, to, out var head);
        reason = head.HasExpect ? FallbackReason.Expect : FallbackReason.RequestHeaders;
        if (isPlain is not true)
        {
            return isPlain ?? incomplete;
        }

        head.IsChunked |= hasHttp2Body && head.Length < 0;
        if (!isHttp11)
        {
            // HTTP/1.0 has no chunks, trailers or early hints. Its keep-alive needs the general path.
            if (head.StaysOpen || head.IsChunked || head.WantsTrailers || head.IsFromHttp2)
            {
                return false;
            }

            (head.Closes, head.Navigates) = (true, false);
            to.Replace(line.Length - "0\r\n".Length, line.Length - "\r\n".Length, "1");
        }

        request = new PlainRequest(method, length, head) { IsHttp10 = !isHttp11 };
        return head.HasHost && (head.IsChunked ? head.Length < 0 : !head.AnnouncesTrailers);
    }

    /// <param name="head">As received.</param>
    /// <param name="headers">Its copy.</param>
    public TraceContext ReadTraceContext(ReadOnlySpan<byte> head, IHeaderReader headers) => Head.TraceParentAt switch
    {
        0 => default,
        > 0 and var at when TraceHeaders.TryRead(head[at..]) is { } context => context,
        _ => TraceHeaders.Read(headers),
    };

    private static string? MethodOf(ReadOnlySpan<byte> bytes) =>
        bytes.StartsWith("GET "u8) ? "GET"
        : bytes.StartsWith("POST "u8) ? "POST"
        : bytes.StartsWith("PUT "u8) ? "PUT"
        : bytes.StartsWith("DELETE "u8) ? "DELETE"
        : bytes.StartsWith("PATCH "u8) ? "PATCH"
        : bytes.StartsWith("HEAD "u8) ? "HEAD"
        : bytes.StartsWith("OPTIONS "u8) ? "OPTIONS"
        : null;
}
