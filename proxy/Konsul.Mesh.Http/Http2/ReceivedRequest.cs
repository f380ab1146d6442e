using System.Buffers;
using System.Text;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http2;

/// <summary>
/// Validates the decoded headers or trailers of an HTTP/2 request (RFC 9113 sections 8.2 and 8.3) and converts them to text. As behind
/// Kestrel, a field whose name is not a token is dropped, and so are the hop-by-hop fields other than Connection and TE.
/// </summary>
internal ref struct ReceivedRequest(HeaderList fields)
{
    private const string Alphanumerics = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    private static readonly SearchValues<byte> MethodBytes = SearchValues.Create(Encoding.ASCII.GetBytes(HttpSyntax.TokenChars));
    private static readonly SearchValues<byte> HostBytes = SearchValues.Create(Encoding.ASCII.GetBytes(Alphanumerics + "!$&'()-._~"));
    private static readonly SearchValues<byte> AddressBytes = SearchValues.Create("0123456789abcdefABCDEF:."u8);
    private readonly HeaderList _fields = fields;
    private ReadOnlySpan<byte> _method;
    private ReadOnlySpan<byte> _scheme;
    private ReadOnlySpan<byte> _target;
    private ReadOnlySpan<byte> _authority;
    private ReadOnlySpan<byte> _protocol;

    /// <summary>One bit for each <see cref="FieldKind"/> that has occurred.</summary>
    private int _seen;

    public string Scheme { get; private set; } = Uri.UriSchemeHttp;

    public readonly string? Protocol => Has(FieldKind.Protocol) ? Encoding.Latin1.GetString(_protocol) : null;

    /// <summary>-1 if there is none.</summary>
    public long ContentLength { get; private set; } = -1;

    /// <summary>The size of the pseudo-headers that stand for a request line.</summary>
    public readonly int LineLength => _method.Length + _scheme.Length + _authority.Length + _target.Length;

    /// <returns>False if the trailers are malformed.</returns>
    public static bool TryReadTrailers(HeaderList fields, out ArraySegment<byte> trailers)
    {
        var text = HeaderText.ForTrailers(fields);
        trailers = default;
        foreach (ref readonly var field in fields.Fields)
        {
            if (field.Kind >= FieldKind.Method || IsMalformed(fields, field))
            {
                return false;
            }

            if (field.Kind is FieldKind.Regular or FieldKind.Cookie)
            {
                text.Append(field);
            }
        }

        trailers = text.Written;
        return true;
    }

    /// <returns>False if the request is malformed.</returns>
    public bool Validate()
    {
        const int RegularKinds = (1 << (int)FieldKind.Method) - 1;
        var host = ReadOnlySpan<byte>.Empty;
        var hosts = 0;
        foreach (ref readonly var field in _fields.Fields)
        {
            var kind = field.Kind;
            if (IsMalformed(_fields, field) || (kind >= FieldKind.Method && (Has(kind) || (_seen & RegularKinds) != 0)))
            {
                return false;
            }

            switch (kind)
            {
                case FieldKind.Method:
                    _method = _fields.ValueOf(field);
                    break;
                case FieldKind.Scheme:
                    _scheme = _fields.ValueOf(field);
                    break;
                case FieldKind.Path:
                    _target = _fields.ValueOf(field);
                    break;
                case FieldKind.Authority:
                    _authority = _fields.ValueOf(field);
                    break;
                case FieldKind.Protocol:
                    _protocol = _fields.ValueOf(field);
                    break;
                case FieldKind.Host:
                    host = _fields.ValueOf(field);
                    hosts++;
                    break;
                case FieldKind.ContentLength when Has(kind) || (ContentLength = HeaderText.ParseNumber(_fields.ValueOf(field))) < 0:
                case FieldKind.Status:
                    return false;
            }

            _seen |= 1 << (int)kind;
        }

        if (_authority.IsEmpty && hosts > 1)
        {
            return false;
        }

        _authority = _authority.IsEmpty ? host : _authority;
        return !_method.IsEmpty && !_method.ContainsAnyExcept(MethodBytes) && IsValidHost(_authority) && ValidateTarget();
    }

    /// <summary>The head of a request that passed <see cref="Validate"/>.</summary>
    /// <returns>For <see cref="HeaderText.Return"/>.</returns>
    public readonly ArraySegment<byte> ToText()
    {
        var text = HeaderText.ForHead(_fields, repeated: _authority.Length);
        text.Append(_method);
        text.Append(" "u8);
        text.Append(_target);
        text.Append(" HTTP/1.1\r\nhost: "u8);
        text.Append(_authority);
        text.Append("\r\n"u8);
        foreach (ref readonly var field in _fields.Fields)
        {
            if (field.Kind is FieldKind.Regular or FieldKind.ContentLength or FieldKind.Te)
            {
                text.Append(field);
            }
        }

        if (Has(FieldKind.Cookie))
        {
            AppendCookies(ref text);
        }

        text.Append("\r\n"u8);
        return text.Written;
    }

    private static bool IsMalformed(HeaderList fields, in HpackField field) =>
        field.ValueKind == ValueKind.LineEnd || field.Kind is FieldKind.Malformed or FieldKind.Connection
        || (field.Kind == FieldKind.Te && !fields.ValueOf(field).SequenceEqual("trailers"u8));

    /// <summary>Empty, or a name or an IP literal with an optional port.</summary>
    private static bool IsValidHost(ReadOnlySpan<byte> host)
    {
        var end = host.IndexOfAnyExcept(HostBytes);
        if (end == 0 && host[0] == '[')
        {
            end = host.IndexOf((byte)']') + 1;
            if (end < "[::1]".Length || host[1..(end - 1)].ContainsAnyExcept(AddressBytes))
            {
                return false;
            }
        }

        return end < 0 || end == host.Length
            || (end > 0 && host[end..] is [(byte)':', _, ..] port && !port[1..].ContainsAnyExceptInRange((byte)'0', (byte)'9'));
    }

    private readonly bool Has(FieldKind kind) => (_seen & (1 << (int)kind)) != 0;

    private bool ValidateTarget()
    {
        var isConnect = _method.SequenceEqual("CONNECT"u8);
        if (isConnect && !Has(FieldKind.Protocol))
        {
            _target = _authority;
            return !Has(FieldKind.Scheme) && !Has(FieldKind.Path) && !_authority.IsEmpty;
        }

        if (!_scheme.SequenceEqual("http"u8))
        {
            Scheme = _scheme.SequenceEqual("https"u8) ? Uri.UriSchemeHttps : Encoding.Latin1.GetString(_scheme);
            if (!Uri.CheckSchemeName(Scheme))
            {
                return false;
            }
        }

        return (!Has(FieldKind.Protocol) || (isConnect && !_protocol.IsEmpty))
            && (_target.StartsWith((byte)'/') || (_target.SequenceEqual("*"u8) && _method.SequenceEqual("OPTIONS"u8)))
            && !_target.ContainsAnyInRange((byte)0, (byte)' ') && !_target.Contains((byte)0x7F);
    }

    /// <summary>RFC 9113 section 8.2.3.</summary>
    private readonly void AppendCookies(ref HeaderText text)
    {
        var separator = ""u8;
        text.Append("cookie: "u8);
        foreach (ref readonly var field in _fields.Fields)
        {
            if (field.Kind == FieldKind.Cookie && HeaderText.Trim(_fields.ValueOf(field)) is { IsEmpty: false } crumb)
            {
                text.Append(separator);
                text.Append(crumb);
                separator = "; "u8;
            }
        }

        text.Append("\r\n"u8);
    }
}
