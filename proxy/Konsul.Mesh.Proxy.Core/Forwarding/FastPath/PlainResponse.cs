using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>A response head that the fast path can copy: a final status, unambiguous framing and no hop-by-hop semantics.</summary>
/// <param name="Framing">The upstream's. An HTTP/2 body of unknown length counts as chunked.</param>
internal readonly record struct PlainResponse(int Status, BodyFraming Framing, PlainHead Head)
{
    public const int MaxHeadBytes = 16 * 1024;

    /// <summary>The offset of the reason phrase in the status line.</summary>
    public const int ReasonAt = 13;

    private const int StatusAt = 9;

    private static readonly PlainFields Fields = new(
        (FieldAction.Length, ["content-length"]),
        (FieldAction.Type, ["content-type"]),
        (FieldAction.Coding, ["transfer-encoding"]),
        (FieldAction.Date, ["date"]),
        (FieldAction.Trailer, ["trailer"]),
        (FieldAction.GrpcStatus, [GrpcStatus.Header]),
        (FieldAction.Single, ["strict-transport-security"]),
        (FieldAction.Connection, ["connection"]),
        (FieldAction.Dropped, ["keep-alive"]),
        (FieldAction.ResponseFlags, [HeaderRules.ResponseFlags]),
        (FieldAction.Special, [.. HeaderRules.HopByHopNames]));

    /// <summary>Set in a peer's local reply.</summary>
    public string? Flags { get; init; }

    /// <summary>
    /// Whether the head is held back until the body begins or ends: a failure until then can be retried, and a trailers-only response must
    /// reach an HTTP/2 client as one frame.
    /// </summary>
    public bool WaitsForBody => Framing == BodyFraming.Length || (Framing == BodyFraming.Chunked && Head.GrpcStatus is not null);

    /// <param name="bytes">The start of the response.</param>
    /// <param name="isHead">Whether it responds to HEAD.</param>
    /// <param name="isHttp2">Whether the upstream speaks HTTP/2.</param>
    /// <param name="isFromPeer">Only a sidecar may set response flags.</param>
    /// <param name="to">Empty; gets the head without its empty line.</param>
    /// <param name="response">Set if it is plain.</param>
    /// <returns>Null when the head is plain so far but incomplete.</returns>
    public static bool? TryCopy(
        ReadOnlySpan<byte> bytes, bool isHead, bool isHttp2, bool isFromPeer, MessageBuffer to, out PlainResponse response)
    {
        response = default;
        var line = bytes[..(bytes.IndexOf((byte)'\n') + 1)];
        if (line.IsEmpty && bytes.Length < 64 && "HTTP/1.1 "u8.StartsWith(bytes[..Math.Min(bytes.Length, StatusAt)]))
        {
            return null;
        }

        var status = StatusOf(line);
        if (status is < 200 or >= 600 or 205 or 426)
        {
            return false;
        }

        var isPlain = Fields.TryCopy(bytes, line.Length, to, out var head);
        if (isPlain is not true)
        {
            return isPlain;
        }

        head.IsChunked |= isHttp2 && head.Length < 0 && status is not (204 or 304);
        if (FramingOf(status, isHead, head) is not { } framing || (head.HasFlags && !isFromPeer))
        {
            return false;
        }

        response = new PlainResponse(status, framing, head) { Flags = head.HasFlags ? to.Header(HeaderRules.ResponseFlags)[0] : null };
        return true;
    }

    /// <returns>0 for a line that is unusual in any way.</returns>
    private static int StatusOf(ReadOnlySpan<byte> line) =>
        line.Length >= ReasonAt + 2 && line.StartsWith("HTTP/1.1 "u8) && line[ReasonAt - 1] == ' ' && line[^2] == '\r'
        && !line[..^2].ContainsAnyExceptInRange((byte)' ', (byte)'~')
        && line.Slice(StatusAt, 3) is var digits && !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9')
            ? ((digits[0] - '0') * 100) + ((digits[1] - '0') * 10) + digits[2] - '0'
            : 0;

    /// <returns>Null when the framing is missing, ambiguous or not allowed for the status (RFC 9112 section 6.3).</returns>
    private static BodyFraming? FramingOf(int status, bool isHead, in PlainHead head) => (status, head.IsChunked, head.Length) switch
    {
        (204, false, < 0) or (304, false, _) => BodyFraming.None,
        (204 or 304, _, _) => null,
        (_, true, < 0) when !isHead => BodyFraming.Chunked,
        (_, false, >= 0) => isHead || head.Length == 0 ? BodyFraming.None : BodyFraming.Length,
        _ => null,
    };
}
