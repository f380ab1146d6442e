using System.Buffers;
using System.Text;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// Parses a response head or trailers incrementally (RFC 9112), and rejects anything that parsers could interpret differently. One instance
/// is reused per connection.
/// </summary>
/// <remarks>Invariant: <see cref="_lineStart"/> ≤ <see cref="_scanned"/>, offsets from the first byte of the head; no byte before
/// <see cref="_scanned"/> is looked at twice.</remarks>
public sealed class ResponseHead(int maxBytes)
{
    private const int MaxFields = 1000;
    private const byte Cr = (byte)'\r';
    private const byte Lf = (byte)'\n';

    private static readonly SearchValues<byte> TokenBytes = SearchValues.Create(Encoding.ASCII.GetBytes(HttpSyntax.TokenChars));

    /// <summary>field-vchar, SP and HTAB (RFC 9110 section 5.5), obs-text included.</summary>
    private static readonly SearchValues<byte> ValueBytes =
        SearchValues.Create([(byte)'\t', .. Enumerable.Range(0x20, 0x5F).Select(b => (byte)b), .. Enumerable.Range(0x80, 0x80).Select(b => (byte)b)]);

    /// <summary>The last value of each known header, for reuse. Sharing it between connections keeps it in the CPU cache.</summary>
    [ThreadStatic]
    private static string?[]? _lastValues;

    private readonly FieldList _fields = new(8);
    private int _scanned;
    private int _lineStart;
    private bool _inFields;
    private bool _isTrailer;
    private long _length;
    private bool _chunked;
    private bool _close;
    private bool _keepAlive;

    public int Status { get; private set; }

    public bool IsHttp10 { get; private set; }

    /// <summary>Null for the status code's standard reason phrase.</summary>
    public string? Reason { get; private set; }

    public IReadOnlyList<HeaderField> Fields => _fields;

    public bool Has(string name) => _fields.Contains(name);

    /// <summary>A copy that outlives the next response on this connection.</summary>
    public FieldList CopyFields()
    {
        var copy = new FieldList(_fields.Count);
        copy.AddRange(_fields.AsSpan());
        return copy;
    }

    /// <summary>RFC 9112 section 9.3. A 204 that announces a body may still send it, where the next response would be read.</summary>
    public bool KeepsAlive => !_close && (!IsHttp10 || _keepAlive) && !(Status == 204 && (_length > 0 || _chunked));

    /// <summary>Content-Length, or -1.</summary>
    public long Length => _length;

    public void Begin()
    {
        Restart();
        _inFields = _isTrailer = false;
        Reason = null;
    }

    public void BeginTrailers()
    {
        Restart();
        _inFields = _isTrailer = true;
    }

    /// <param name="bytes">Everything from the first byte of the head on; grows from call to call.</param>
    /// <param name="consumed">Length of the head when it is complete.</param>
    /// <exception cref="HttpIOException">It is malformed or too large.</exception>
    public bool TryParse(ReadOnlySpan<byte> bytes, out int consumed)
    {
        consumed = 0;
        while (true)
        {
            var found = bytes[_scanned..].IndexOf(Lf);
            if (found < 0)
            {
                _scanned = bytes.Length;
                Check(bytes);
                return false;
            }

            var end = _scanned + found;
            if (end == _lineStart || bytes[end - 1] != Cr)
            {
                throw ResponseErrors.Invalid("Response header line ends with a bare LF.");
            }

            var line = bytes[_lineStart..(end - 1)];
            _scanned = _lineStart = end + 1;
            Check(bytes);
            if (_inFields && line.IsEmpty)
            {
                consumed = _scanned;
                return true;
            }

            if (_inFields)
            {
                ParseField(line);
            }
            else
            {
                ParseStatusLine(line);
            }
        }
    }

    /// <exception cref="HttpIOException">The framing is ambiguous.</exception>
    public BodyFraming Framing(bool isHead)
    {
        if (_chunked && (_length >= 0 || IsHttp10))
        {
            throw ResponseErrors.Invalid(IsHttp10
                ? "HTTP/1.0 response has Transfer-Encoding."
                : "Response has both Transfer-Encoding and Content-Length.");
        }

        return isHead || Status is < 200 or 204 or 304 ? BodyFraming.None
            : _chunked ? BodyFraming.Chunked
            : _length == 0 ? BodyFraming.None
            : _length > 0 ? BodyFraming.Length
            : BodyFraming.UntilClose;
    }

    private void Restart()
    {
        _fields.Clear();
        (_scanned, _lineStart, _length) = (0, 0, -1);
        _chunked = _close = _keepAlive = false;
    }

    private void Check(ReadOnlySpan<byte> bytes)
    {
        if (_scanned > maxBytes)
        {
            throw ResponseErrors.TooLarge($"Response headers exceed {maxBytes} bytes.");
        }

        var start = "HTTP/1."u8;
        if (!_inFields && !start.StartsWith(bytes[..Math.Min(bytes.Length, start.Length)]))
        {
            throw ResponseErrors.Invalid("Response is not HTTP/1.x.");
        }
    }

    private void ParseStatusLine(ReadOnlySpan<byte> line)
    {
        // HTTP/1.1 200 OK; the space before an empty reason is often left out.
        if (line.Length < 12 || line[7] is not ((byte)'0' or (byte)'1') || line[8] != ' ' || !IsStatus(line[9..12]) || (line.Length > 12 && line[12] != ' '))
        {
            throw ResponseErrors.Invalid("Malformed status line.");
        }

        IsHttp10 = line[7] == '0';
        Status = ((line[9] - '0') * 100) + ((line[10] - '0') * 10) + line[11] - '0';
        var reason = line.Length > 13 ? line[13..] : [];
        if (reason.ContainsAnyExcept(ValueBytes))
        {
            throw ResponseErrors.Invalid("Control character in the status line.");
        }

        Reason = reason.IsEmpty || (Status == 200 && reason.SequenceEqual("OK"u8)) ? null : Encoding.Latin1.GetString(reason);
        _inFields = true;
    }

    private static bool IsStatus(ReadOnlySpan<byte> digits) => !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9') && digits[0] != '0';

    private void ParseField(ReadOnlySpan<byte> line)
    {
        if (line[0] is (byte)' ' or (byte)'\t')
        {
            throw ResponseErrors.Invalid("Obsolete line folding in a response header.");
        }

        var colon = line.IndexOf((byte)':');
        var known = colon > 0 ? KnownHeaders.IndexOf(line[..colon]) : -1;
        if (known < 0 && (colon <= 0 || line[..colon].ContainsAnyExcept(TokenBytes)))
        {
            throw ResponseErrors.Invalid("Invalid response header name.");
        }

        var value = line[(colon + 1)..].Trim(" \t"u8);
        if (value.ContainsAnyExceptInRange((byte)' ', (byte)'~') && value.ContainsAnyExcept(ValueBytes))
        {
            throw ResponseErrors.Invalid("Control character in a response header value.");
        }

        var name = known < 0 ? Encoding.Latin1.GetString(line[..colon]) : KnownHeaders.NameAt(known);
        if (known >= 0 && IsForThisHop(name, value))
        {
            return;
        }

        if (_fields.Count == MaxFields)
        {
            throw ResponseErrors.TooLarge($"More than {MaxFields} response headers.");
        }

        _fields.Add(new HeaderField(name, Text(known, value)));
    }

    private static string Text(int known, ReadOnlySpan<byte> value)
    {
        if (known < 0)
        {
            return Encoding.Latin1.GetString(value);
        }

        ref var last = ref (_lastValues ??= new string?[KnownHeaders.Count])[known];
        return last is not null && Ascii.Equals(value, last) ? last : last = Encoding.Latin1.GetString(value);
    }

    /// <summary>
    /// Records framing and hop-by-hop fields. Of these it keeps only the first Content-Length, and a Connection that names other headers.
    /// </summary>
    private bool IsForThisHop(string name, ReadOnlySpan<byte> value)
    {
        switch (name)
        {
            case "Content-Length":
                return _isTrailer || !TakeLength(value);
            case "Transfer-Encoding":
                if (!_isTrailer && (_chunked || !Ascii.EqualsIgnoreCase(value, "chunked"u8)))
                {
                    throw ResponseErrors.Invalid("Unsupported Transfer-Encoding; only chunked is allowed.");
                }

                _chunked = true;
                return true;
            case "Connection":
                return !TakeConnectionOptions(value) || _isTrailer;
            case "Keep-Alive":
                return true;
            case "Upgrade":
                return Status is not (101 or 426);
            default:
                return false;
        }
    }

    /// <returns>Whether they name a header.</returns>
    private bool TakeConnectionOptions(ReadOnlySpan<byte> value)
    {
        var namesHeader = false;
        foreach (var range in value.Split((byte)','))
        {
            var option = value[range].Trim(" \t"u8);
            var (isClose, isKeepAlive) = (Ascii.EqualsIgnoreCase(option, "close"u8), Ascii.EqualsIgnoreCase(option, "keep-alive"u8));
            _close |= isClose;
            _keepAlive |= isKeepAlive;
            namesHeader |= !isClose && !isKeepAlive && !Ascii.EqualsIgnoreCase(option, "upgrade"u8);
        }

        return namesHeader;
    }

    /// <returns>False for a duplicate of the same length.</returns>
    private bool TakeLength(ReadOnlySpan<byte> value)
    {
        const int MaxDigits = 18;
        if (value.IsEmpty || value.Length > MaxDigits || value.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
        {
            throw ResponseErrors.Invalid("Content-Length is not a number.");
        }

        var length = 0L;
        foreach (var digit in value)
        {
            length = (length * 10) + digit - '0';
        }

        if (_length >= 0 && _length != length)
        {
            throw ResponseErrors.Invalid("Conflicting Content-Length values.");
        }

        var isFirst = _length < 0;
        _length = length;
        return isFirst;
    }
}
