using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// The framing of a chunked body (RFC 9112 section 7.1). It does no I/O and only parses the framing; the caller consumes the data. Chunk
/// extensions are skipped; a chunk line is bounded.
/// </summary>
public sealed class ChunkedDecoder(ResponseHead trailers)
{
    public const int MaxLine = 1024;

    /// <summary>Hexadecimal digits of a size: 60 bits.</summary>
    private const int MaxSizeDigits = 15;
    private const int MaxRememberedTrailers = 64;

    /// <summary>Nearly all gRPC responses end with the same few bytes, which are parsed only once.</summary>
    [ThreadStatic]
    private static byte[]? _lastTrailers;
    private byte[]? _repeatedTrailers;
    private State _state = State.Size;
    private long _left;

    private enum State
    {
        Size,
        Data,
        DataEnd,
        Trailers,
        End,
    }

    /// <summary>How much of the current chunk is still to come.</summary>
    public long DataLeft => _state == State.Data ? _left : 0;

    public bool IsEnd => _state == State.End;

    public bool IsInTrailers => _state == State.Trailers;

    /// <summary>Whether sizes follow Kestrel's rules for requests: 31 bits in at most eight digits, and no whitespace.</summary>
    public bool IsStrict { get; init; }

    /// <summary>Whether trailers are read only through <see cref="TrailerText"/>, and not as the parser's fields.</summary>
    public bool IsTextOnly { get; init; }

    public void Restart() => (_state, _repeatedTrailers) = (State.Size, null);

    /// <summary>The trailers as field lines, not to be changed. Valid at the end, until the next message begins.</summary>
    public byte[] TrailerText()
    {
        var text = _repeatedTrailers ?? LastChunk.FieldLines(trailers.Fields);
        return text.Length is > 0 and <= MaxRememberedTrailers ? _lastTrailers = text : text;
    }

    /// <summary>Skips framing up to the next data, the end of the body or the end of the input.</summary>
    /// <returns>How many bytes to skip. The rest begins with data if <see cref="DataLeft"/> is not 0.</returns>
    /// <exception cref="HttpIOException">It is malformed or too large.</exception>
    public int Advance(ReadOnlySpan<byte> bytes)
    {
        var skipped = 0;
        while (TryStep(bytes[skipped..], out var consumed))
        {
            skipped += consumed;
        }

        return skipped;
    }

    public void TookData(int count)
    {
        _left -= count;
        if (_left == 0)
        {
            _state = State.DataEnd;
        }
    }

    private bool TryStep(ReadOnlySpan<byte> bytes, out int consumed)
    {
        consumed = 0;
        switch (_state)
        {
            case State.Size:
                return TrySize(bytes, out consumed);
            case State.DataEnd:
                return TryDataEnd(bytes, out consumed);
            case State.Trailers when IsTextOnly && _lastTrailers is { } last
                && bytes.StartsWith(last) && bytes[last.Length..].StartsWith("\r\n"u8):
                (_state, _repeatedTrailers, consumed) = (State.End, last, last.Length + 2);
                return true;
            case State.Trailers when trailers.TryParse(bytes, out consumed):
                _state = State.End;
                return true;
            default:
                return false;
        }
    }

    private bool TrySize(ReadOnlySpan<byte> bytes, out int consumed)
    {
        consumed = 0;
        var end = bytes.IndexOf((byte)'\n');
        if (end < 0 ? bytes.Length > MaxLine : end > MaxLine)
        {
            throw ResponseErrors.TooLarge("Chunk size line is too long.");
        }

        if (end < 0)
        {
            return false;
        }

        if (end == 0 || bytes[end - 1] != '\r')
        {
            throw ResponseErrors.Invalid("Chunk size line ends with a bare LF.");
        }

        _left = Size(bytes[..(end - 1)]);
        var digits = bytes.IndexOfAny(" \t;\r"u8);
        if (IsStrict && (_left >= int.MaxValue || digits > 8 || bytes[digits] is (byte)' ' or (byte)'\t'))
        {
            throw ResponseErrors.Invalid("Invalid chunk size.");
        }

        consumed = end + 1;
        if (_left > 0)
        {
            _state = State.Data;
            return true;
        }

        trailers.BeginTrailers();
        _state = State.Trailers;
        return true;
    }

    private static long Size(ReadOnlySpan<byte> line)
    {
        var digits = line.IndexOfAny((byte)';', (byte)' ', (byte)'\t');
        var number = digits < 0 ? line : line[..digits];
        var rest = line[number.Length..].TrimStart(" \t"u8);
        if (number.IsEmpty || number.Length > MaxSizeDigits || (!rest.IsEmpty && rest[0] != ';') || rest.ContainsAnyInRange((byte)0, (byte)8)
            || rest.ContainsAnyInRange((byte)10, (byte)31))
        {
            throw ResponseErrors.Invalid("Invalid chunk size.");
        }

        var size = 0L;
        foreach (var digit in number)
        {
            if (!char.IsAsciiHexDigit((char)digit))
            {
                throw ResponseErrors.Invalid("Invalid chunk size.");
            }

            size = (size << 4) | (uint)(digit <= '9' ? digit - '0' : (digit | 0x20) - 'a' + 10);
        }

        return size;
    }

    private bool TryDataEnd(ReadOnlySpan<byte> bytes, out int consumed)
    {
        consumed = 0;
        if (!"\r\n"u8.StartsWith(bytes[..Math.Min(2, bytes.Length)]))
        {
            throw ResponseErrors.Invalid("Chunk data exceeds the chunk size.");
        }

        if (bytes.Length < 2)
        {
            return false;
        }

        consumed = 2;
        _state = State.Size;
        return true;
    }
}
