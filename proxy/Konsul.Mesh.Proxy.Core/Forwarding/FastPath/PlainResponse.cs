using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.WebUtilities;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>A response that the fast path can copy verbatim: an ordinary status, unambiguous framing and no hop-by-hop semantics.</summary>
/// <param name="Status">From 200 to 499; 0 before its head is whole.</param>
/// <param name="Framing">Never by the end of the connection.</param>
/// <param name="Head">What it says.</param>
internal readonly record struct PlainResponse(int Status, BodyFraming Framing, PlainHead Head)
{
    /// <summary>Bytes that <see cref="EndHead"/> adds at most.</summary>
    public const int MaxAddedBytes = 128;
    private const int StatusAt = 9;
    private const int ReasonAt = 13;
    private static readonly SearchValues<byte> HexDigits = SearchValues.Create("0123456789abcdefABCDEF"u8);

    private static readonly PlainFields Fields = new(
        (FieldAction.Length, ["content-length"]),
        (FieldAction.Coding, ["transfer-encoding"]),
        (FieldAction.Date, ["date"]),
        (FieldAction.Single, ["strict-transport-security"]),
        (FieldAction.Connection, ["connection"]),
        (FieldAction.Dropped, ["keep-alive"]),
        (FieldAction.Special, [.. HeaderRules.HopByHopNames, "trailer", HeaderRules.ResponseFlags]));

    /// <param name="bytes">All that has come of it.</param>
    /// <param name="isHead">Whether it has no body, whatever its length says.</param>
    /// <param name="to">At least as long; gets the head without its empty line.</param>
    /// <param name="response">When its head is whole.</param>
    /// <returns>
    /// Null when more must come first: the rest of the head, or the first byte of a body of known length, up to which a failure can still be
    /// retried. False when it is not plain.
    /// </returns>
    public static bool? TryCopy(ReadOnlySpan<byte> bytes, bool isHead, Span<byte> to, out PlainResponse response)
    {
        response = default;
        var line = bytes[..(bytes.IndexOf((byte)'\n') + 1)];
        var status = StatusOf(line);
        if (status is < 200 or >= 500 or 205)
        {
            return false;
        }

        var isPlain = Fields.TryCopy(bytes, line.Length, to, out var head);
        if (isPlain is not true)
        {
            return isPlain;
        }

        if (FramingOf(status, isHead, head) is not { } framing)
        {
            return false;
        }

        response = new PlainResponse(status, framing, head);
        return framing == BodyFraming.Chunked ? BeginsWell(bytes[head.Read..]) : framing == BodyFraming.Length && bytes.Length == head.Read ? null : true;
    }

    /// <summary>Adds what Kestrel would: a reason and a date (RFC 9110 section 6.6.1) where they are missing, whether the connection ends, and the empty line.</summary>
    /// <param name="to">As <see cref="TryCopy"/> has left it.</param>
    /// <param name="isLast">Whether the client's connection ends after it.</param>
    /// <param name="time">For a date that is missing.</param>
    /// <returns>Bytes of the head.</returns>
    public int EndHead(Span<byte> to, bool isLast, TimeProvider time)
    {
        var count = Head.Written;
        if (to[ReasonAt] == '\r')
        {
            var reason = ReasonPhrases.GetReasonPhrase(Status);
            to[ReasonAt..count].CopyTo(to[(ReasonAt + reason.Length)..]);
            count += Encoding.ASCII.GetBytes(reason, to[ReasonAt..]);
        }

        if (!Head.HasDate && Utf8.TryWrite(to[count..], CultureInfo.InvariantCulture, $"Date: {time.GetUtcNow():R}\r\n", out var date))
        {
            count += date;
        }

        var end = isLast ? "Connection: close\r\n\r\n"u8 : "\r\n"u8;
        end.CopyTo(to[count..]);
        return count + end.Length;
    }

    /// <returns>0 for a line that is unusual in any way.</returns>
    private static int StatusOf(ReadOnlySpan<byte> line) =>
        line.Length >= ReasonAt + 2 && line.StartsWith("HTTP/1.1 "u8) && line[ReasonAt - 1] == ' ' && line[^2] == '\r'
        && !line[..^2].ContainsAnyExceptInRange((byte)' ', (byte)'~') && line.Slice(StatusAt, 3) is var digits && !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9')
            ? ((digits[0] - '0') * 100) + ((digits[1] - '0') * 10) + digits[2] - '0'
            : 0;

    /// <returns>Null where the head says two things, or nothing, or what its status does not allow (RFC 9112 section 6.3).</returns>
    private static BodyFraming? FramingOf(int status, bool isHead, in PlainHead head) => (status, head.IsChunked, head.Length) switch
    {
        (204, false, < 0) or (304, false, _) => BodyFraming.None,
        (204 or 304, _, _) => null,
        (_, true, < 0) when !isHead => BodyFraming.Chunked,
        (_, false, >= 0) => isHead || head.Length == 0 ? BodyFraming.None : BodyFraming.Length,
        _ => null,
    };

    /// <summary>A body that is malformed from its beginning is answered with 502, and an empty one gets a length: too late once the head has gone.</summary>
    private static bool BeginsWell(ReadOnlySpan<byte> chunks) =>
        chunks.IsEmpty
        || (chunks.IndexOfAnyExcept(HexDigits) is > 0 and <= 8 and var digits && chunks[..digits].ContainsAnyExcept((byte)'0') && chunks[digits..].StartsWith("\r\n"u8));
}
