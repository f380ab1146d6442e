using System.Buffers;
using System.Buffers.Text;
using System.Runtime.Intrinsics;
using System.Text;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Copies the header fields of a message from one hop to the next, as long as every parser would read them alike. Nothing is guessed: a
/// message with anything unusual is not plain. Immutable.
/// </summary>
internal sealed class PlainFields
{
    /// <summary>A message with more fields is not plain. It is the most that a response may have.</summary>
    private const int MaxFields = 1000;

    private const int MaxLengthDigits = 18;

    /// <summary>The characters of typical hosts. Kestrel validates all other hosts.</summary>
    private static readonly SearchValues<byte> HostBytes =
        SearchValues.Create(".-_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    private static readonly SearchValues<byte> Ipv6Bytes = SearchValues.Create(".:0123456789abcdefABCDEF"u8);

    /// <summary>Chained by <see cref="MessageBuffer.SlotOf"/>.</summary>
    private readonly KnownField?[] _known = new KnownField?[64];
    private readonly ulong _knownNames;

    /// <param name="uses">At most 64 field names and their actions. The first entry for a name wins; unlisted fields are forwarded.</param>
    public PlainFields(params (FieldAction Use, string[] Names)[] uses)
    {
        var count = 0;
        for (var i = uses.Length - 1; i >= 0; i--)
        {
            foreach (var name in uses[i].Names)
            {
                var slot = MessageBuffer.SlotOf(name.Length, name[0], name[^1]);
                _known[slot] = new KnownField(name, uses[i].Use, 1L << count++, _known[slot]);
                _knownNames |= 1UL << slot;
            }
        }
    }

    /// <param name="bytes">The start of the message.</param>
    /// <param name="start">The length of its start line, which is copied as it is.</param>
    /// <param name="to">Gets the head without its empty line.</param>
    /// <returns>Null when the head is plain so far but incomplete.</returns>
    public bool? TryCopy(ReadOnlySpan<byte> bytes, int start, MessageBuffer to, out PlainHead head)
    {
        head = new PlainHead { Length = -1 };
        var (seen, names, copied, hasUnusualNames) = (0L, 0UL, 0, false);
        for (var (at, fields) = (start, 0); fields <= MaxFields; fields++)
        {
            var rest = bytes[at..];
            if (rest.StartsWith("\r\n"u8))
            {
                to.Append(bytes[copied..at]);
                (head.Read, head.FieldCount, head.HasUnusualNames) = (at + 2, fields, hasUnusualNames);
                (to.Names, to.HasUnusualNames) = (names, hasUnusualNames);
                return true;
            }

            var end = FieldScanner.CountText(rest);
            if (!rest[end..].StartsWith("\r\n"u8))
            {
                return rest[end..] is [] or [(byte)'\r'] ? null : false;
            }

            // A line must be a name, a colon, one space, and a value with no space at either end.
            var colon = FieldScanner.CountToken(rest, ref hasUnusualNames);
            if (colon == 0 || !rest[colon..].StartsWith(": "u8) || (end > colon + 2 && (rest[colon + 2] == ' ' || rest[end - 1] == ' ')))
            {
                return false;
            }

            var slot = MessageBuffer.SlotOf(colon, rest[0], rest[colon - 1]);
            names |= 1UL << slot;
            if ((_knownNames & (1UL << slot)) != 0 && _known[slot]!.Find(rest, colon) is { } known)
            {
                var isRepeated = (seen & known.Bit) != 0 && known.Use != FieldAction.Accept;
                if (known.Use >= FieldAction.TraceParent)
                {
                    head.TraceParentAt = known.Use == FieldAction.TraceParent && head.TraceParentAt == 0 ? at + colon + 2 : -1;
                }
                else if (isRepeated || end == colon + 2 || !TryNote(known.Use, rest[(colon + 2)..end], ref head))
                {
                    return false;
                }

                seen |= known.Bit;
                if (known.Use < FieldAction.Single)
                {
                    // Copy all lines since the last dropped one in a single append.
                    to.Append(bytes[copied..at]);
                    copied = at + end + 2;
                }
            }

            at += end + 2;
        }

        return false;
    }

    private static bool TryNote(FieldAction use, ReadOnlySpan<byte> value, ref PlainHead head)
    {
        switch (use)
        {
            case FieldAction.Type:
                head.IsGrpc = HeaderRules.IsGrpc(value);
                head.IsEventStream |= value.StartsWith("text/event-stream"u8);
                return true;
            case FieldAction.Accept:
                head.IsEventStream |= value.IndexOf("text/event-stream"u8) >= 0;
                return true;
            case FieldAction.FetchMode:
                head.Navigates = value.SequenceEqual("navigate"u8);
                return true;
            case FieldAction.Connection:
                head.Closes = Ascii.EqualsIgnoreCase(value, "close"u8);
                head.StaysOpen = Ascii.EqualsIgnoreCase(value, "keep-alive"u8)
                    || Ascii.EqualsIgnoreCase(value, "Upgrade, HTTP2-Settings"u8);
                return head.Closes || head.StaysOpen;
            case FieldAction.Expect:
                head.HasExpect = true;
                return false;
        }

        return use switch
        {
            FieldAction.Dropped or FieldAction.Single => true,
            FieldAction.KeepAlive => !Ascii.Equals(value, ConnectionAffinity.Exclusive),
            FieldAction.Upgrade => value.SequenceEqual("h2c"u8),
            FieldAction.Alpn => head.IsFromHttp2 = Ascii.Equals(value, Http2Hint.Value),
            FieldAction.Coding => head.IsChunked = value.SequenceEqual("chunked"u8),
            FieldAction.Length => (head.Length = NumberOf(value)) >= 0,
            FieldAction.Host => head.HasHost = IsPlainHost(value),
            FieldAction.Date => head.HasDate = true,
            FieldAction.Te => head.WantsTrailers = value.SequenceEqual("trailers"u8),
            FieldAction.Trailer => head.AnnouncesTrailers = true,
            FieldAction.GrpcStatus => (head.GrpcStatus = value.Length < 10 ? (int)NumberOf(value) : -1) >= 0,
            FieldAction.ResponseFlags => head.HasFlags = true,

            // NTLM, Negotiate and Kerberos, and other schemes with those initials. ConnectionAffinity tells them apart.
            FieldAction.Credentials => (value[0] | 0x20) is not ('n' or 'k'),
            _ => false,
        };
    }

    private static bool IsPlainHost(ReadOnlySpan<byte> host)
    {
        var end = host.IndexOfAnyExcept(HostBytes);
        if (host[0] == '[' && host[1..].IndexOfAnyExcept(Ipv6Bytes) is >= 3 and var length && host[length + 1] == ']')
        {
            end = length + 2;
        }

        return end < 0 || end == host.Length
            || (end > 0 && host[end..] is [(byte)':', .. { Length: > 0 and < 6 } port]
                && !port.ContainsAnyExceptInRange((byte)'0', (byte)'9'));
    }

    /// <returns>-1 for anything but digits without a leading zero.</returns>
    private static long NumberOf(ReadOnlySpan<byte> value) =>
        value is ([(byte)'0'] or [> (byte)'0' and <= (byte)'9', ..]) and { Length: <= MaxLengthDigits }
        && Utf8Parser.TryParse(value, out long number, out var read) && read == value.Length ? number : -1;

    private sealed class KnownField(string name, FieldAction use, long bit, KnownField? next)
    {
        private readonly int _length = name.Length;
        private readonly Vector128<byte> _start =
            FieldScanner.ToLower(Vector128.Create<byte>(Encoding.ASCII.GetBytes(name.PadRight(FieldScanner.Width))));

        public FieldAction Use => use;

        public long Bit => bit;

        /// <param name="text">Starts with a token of <paramref name="length"/> bytes.</param>
        public KnownField? Find(ReadOnlySpan<byte> text, int length) => length == _length && IsAt(text) ? this : next?.Find(text, length);

        private bool IsAt(ReadOnlySpan<byte> text) => _length <= FieldScanner.Width && text.Length >= FieldScanner.Width
            ? FieldScanner.CountSet(Vector128.Equals(FieldScanner.ToLower(Vector128.Create(text)), _start)) >= _length
            : Ascii.EqualsIgnoreCase(text[.._length], name);
    }
}
