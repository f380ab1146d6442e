using System.Net;
using System.Text;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Requests;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The current fast path request, parsed lazily from its bytes.</summary>
internal sealed class PlainRequestView(ConnectionState connection) : IRequestView
{
    private ReadOnlyMemory<byte> _head;
    private string? _target;

    public PlainRequest Plain { get; private set; }

    /// <summary>The head that the client was sent; null while there is no access log.</summary>
    public byte[]? ResponseHead { get; set; }

    public ConnectionState Connection => connection;

    public string Method => Plain.Method;

    public NormalizedTarget Target => new(_target ??= Encoding.ASCII.GetString(_head.Span.Slice(Method.Length + 1, Plain.TargetLength)));

    public string Path => Target.Path;

    public string Protocol => "HTTP/1.1";

    public string Scheme => "http";

    public IPAddress? Client => (connection.Remote as IPEndPoint)?.Address;

    public RequestTokens? Tokens => null;

    public IEnumerable<KeyValuePair<string, StringValues>> Headers
    {
        get
        {
            List<KeyValuePair<string, StringValues>> all = [];
            for (var rest = _head.Span; TryNext(ref rest, out var name, out var value);)
            {
                all.Add(new(Encoding.ASCII.GetString(name), Encoding.ASCII.GetString(value)));
            }

            return all;
        }
    }

    /// <param name="plain">What it is.</param>
    /// <param name="bytes">As they came; they stay until it ends.</param>
    public void Reset(in PlainRequest plain, ReadOnlyMemory<byte> bytes) =>
        (Plain, _head, _target, ResponseHead) = (plain, bytes, null, null);

    public StringValues Header(string name) => Find(_head.Span, name);

    public StringValues ResponseHeader(string name) => Find(ResponseHead, name);

    public string? QueryValue(string name) => QueryText.First(Target.Text.AsSpan(Path.Length), name);

    private static StringValues Find(ReadOnlySpan<byte> head, string wanted)
    {
        var values = StringValues.Empty;
        while (TryNext(ref head, out var name, out var value))
        {
            if (Ascii.EqualsIgnoreCase(name, wanted))
            {
                values = StringValues.Concat(values, Encoding.ASCII.GetString(value));
            }
        }

        return values;
    }

    /// <summary>Goes to the next line of a head that is known to be plain.</summary>
    private static bool TryNext(scoped ref ReadOnlySpan<byte> head, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        head = head[(head.IndexOf((byte)'\n') + 1)..];
        if (head is [] or [(byte)'\r', ..])
        {
            name = value = default;
            return false;
        }

        name = head[..head.IndexOf((byte)':')];
        value = head[(name.Length + 2)..head.IndexOf((byte)'\r')];
        return true;
    }
}
