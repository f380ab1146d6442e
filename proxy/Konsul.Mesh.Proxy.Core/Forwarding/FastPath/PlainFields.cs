using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Copies the header fields of a message from one hop to the next, byte by byte, as long as they have one meaning for every reader. Nothing is guessed: with
/// whatever is unusual the message is not plain. Immutable.
/// </summary>
internal sealed class PlainFields
{
    /// <summary>Fields; with more it is not plain.</summary>
    public const int MaxFields = 64;
    private const int MostDigits = 18;

    /// <summary>A name with '_' is taken for another one by some (RFC 9110 section 5.6.2 allows it).</summary>
    private static readonly SearchValues<byte> NameBytes = SearchValues.Create(
        Encoding.ASCII.GetBytes(HttpSyntax.TokenChars.Replace("_", "", StringComparison.Ordinal)));

    /// <summary>What most hosts are made of. Others are left to the HTTP engine to judge.</summary>
    private static readonly SearchValues<byte> HostBytes = SearchValues.Create(".-0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    private readonly (byte[] Name, FieldAction Use, long Bit)[][] _byLength;

    /// <param name="uses">At most 64 names and what becomes of them, the first word counts; all others are passed on.</param>
    public PlainFields(params (FieldAction Use, string[] Names)[] uses)
    {
        var all = uses.SelectMany(u => u.Names.Select(name => (name, u.Use))).Select((u, i) => (Name: Encoding.ASCII.GetBytes(u.name), u.Use, Bit: 1L << i)).ToArray();
        _byLength = [.. Enumerable.Range(0, all.Max(u => u.Name.Length) + 1).Select(length => all.Where(u => u.Name.Length == length).ToArray())];
    }

    private static ReadOnlySpan<byte> Grpc => "application/grpc"u8;

    /// <param name="bytes">The message.</param>
    /// <param name="start">Bytes of its first line, which is passed on as it is.</param>
    /// <param name="to">At least as long; gets the head without its empty line.</param>
    /// <param name="head">What was found.</param>
    /// <returns>Null when the end is not there yet; false when it is not plain.</returns>
    public bool? TryCopy(ReadOnlySpan<byte> bytes, int start, Span<byte> to, out PlainHead head)
    {
        head = new PlainHead { Read = start, Length = -1 };
        var (seen, copied) = (0L, 0);
        for (var fields = 0; fields <= MaxFields; fields++)
        {
            var rest = bytes[head.Read..];
            var end = rest.IndexOfAnyExceptInRange((byte)' ', (byte)'~');
            if (end < 0 || rest[end..] is [(byte)'\r'])
            {
                return null;
            }

            var isPassed = false;
            if (!rest[end..].StartsWith("\r\n"u8) || (end > 0 && !TryUse(rest[..end], ref seen, ref head, out isPassed)))
            {
                return false;
            }

            if (!isPassed)
            {
                // All since the last line that was left out, at once.
                bytes[copied..head.Read].CopyTo(to[head.Written..]);
                head.Written += head.Read - copied;
                copied = head.Read + end + 2;
            }

            head.Read += end + 2;
            if (end == 0)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>A line of visible characters must be name, colon, one space, and a value that neither begins nor ends with a space.</summary>
    private bool TryUse(ReadOnlySpan<byte> line, ref long seen, ref PlainHead head, out bool isPassed)
    {
        isPassed = true;
        var colon = line.IndexOfAnyExcept(NameBytes);
        if (colon <= 0 || line[colon..] is not [(byte)':', (byte)' ', not (byte)' ', ..] || line[^1] == ' ')
        {
            return false;
        }

        foreach (var (known, use, bit) in colon < _byLength.Length ? _byLength[colon] : [])
        {
            if (Ascii.EqualsIgnoreCase(line[..colon], known))
            {
                var isFirst = (seen & bit) == 0;
                seen |= bit;
                isPassed = use is not (FieldAction.Dropped or FieldAction.Connection);
                return isFirst && TryNote(use, line[(colon + 2)..], ref head);
            }
        }

        return true;
    }

    private static bool TryNote(FieldAction use, ReadOnlySpan<byte> value, ref PlainHead head) => use switch
    {
        FieldAction.Dropped or FieldAction.Single => true,
        FieldAction.Connection => Ascii.EqualsIgnoreCase(value, "keep-alive"u8) || (head.Closes = Ascii.EqualsIgnoreCase(value, "close"u8)),
        FieldAction.Length => (head.Length = LengthOf(value)) >= 0,
        FieldAction.Type => !(value.Length >= Grpc.Length && Ascii.EqualsIgnoreCase(value[..Grpc.Length], Grpc)),
        FieldAction.Host => head.HasHost = IsPlainHost(value),
        FieldAction.Date => head.HasDate = true,
        FieldAction.Coding => head.IsChunked = value.SequenceEqual("chunked"u8),
        FieldAction.FetchMode => !value.SequenceEqual("navigate"u8),

        // NTLM, Negotiate and Kerberos, and other schemes with those initials. ConnectionAffinity tells them apart.
        FieldAction.Credentials => (value[0] | 0x20) is not ('n' or 'k'),
        _ => false,
    };

    private static bool IsPlainHost(ReadOnlySpan<byte> host) =>
        host.IndexOfAnyExcept(HostBytes) is var end
        && (end < 0 || (end > 0 && host[end..] is [(byte)':', .. { Length: > 0 and < 6 } port] && !port.ContainsAnyExceptInRange((byte)'0', (byte)'9')));

    /// <returns>-1 for anything but digits without a leading zero.</returns>
    private static long LengthOf(ReadOnlySpan<byte> value) =>
        value is ([(byte)'0'] or [> (byte)'0' and <= (byte)'9', ..]) and { Length: <= MostDigits }
        && Utf8Parser.TryParse(value, out long length, out var read) && read == value.Length ? length : -1;
}
