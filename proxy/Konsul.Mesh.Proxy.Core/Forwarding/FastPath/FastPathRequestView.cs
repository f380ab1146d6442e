using System.Net;
using System.Text;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The head of a fast path request. Strings are made from its bytes only when they are asked for.</summary>
internal abstract class FastPathRequestView(ConnectionState connection, ForwardingServices services, bool isHttp2)
    : ProxyRequest(connection, services)
{
    private PlainRequest _plain;
    private ReadOnlyMemory<byte> _head;
    private string? _target;
    private string? _path;
    private string? _lastHost;
    private IPAddress? _trustedClient;
    private bool _isEdited;

    /// <summary>The head as the pipeline has left it, for retries and reports. Empty if it made no edits.</summary>
    private MessageBuffer? _edited;

    public ref readonly PlainRequest Plain => ref _plain;

    /// <summary>The request head on its way upstream, and later the response on its way to the client.</summary>
    public MessageBuffer Message { get; } = new(services.Options.Buffers);

    /// <summary>The head that the client was sent; null while there is no access log.</summary>
    public byte[]? ResponseHead { get; set; }

    public override string Method => _plain.Method;

    public override NormalizedTarget Target => new(_target ??= Encoding.ASCII.GetString(RawTarget));

    public override string Path => _path ??= Target.Path;

    public override string Protocol => isHttp2 ? "HTTP/2" : _plain.IsHttp10 ? "HTTP/1.0" : "HTTP/1.1";

    public override IPAddress? Client => _trustedClient ?? (Connection.Remote as IPEndPoint)?.Address;

    public override bool IsGrpc => _plain.Head.IsGrpc;

    public override bool IsUpgrade => false;

    public override bool IsFromHttp2 => _plain.Head.IsFromHttp2;

    public override long? BodyLength => _plain.Head.IsChunked ? null : _plain.BodyLength;

    public override IEnumerable<KeyValuePair<string, StringValues>> Headers
    {
        get
        {
            List<KeyValuePair<string, StringValues>> all = [];
            for (var fields = Fields; fields.MoveNext();)
            {
                all.Add(new(Encoding.ASCII.GetString(fields.Name), Encoding.Latin1.GetString(fields.Value)));
            }

            return all;
        }
    }

    private FieldLines Fields =>
        FieldLines.OfHead((_isEdited ? Message.Written : _edited is { Count: > 0 } ? _edited.Written : _head).Span);

    private ReadOnlySpan<byte> RawTarget => _head.Span.Slice(Method.Length + 1, _plain.TargetLength);

    /// <summary>Takes a request whose head is in <see cref="Message"/>, and normalizes its target.</summary>
    /// <param name="head">As received; valid until the request ends.</param>
    /// <returns>Null, unless the normalization rules need the general path.</returns>
    protected FallbackReason? Load(in PlainRequest plain, ReadOnlyMemory<byte> head)
    {
        (_plain, _head, _target, _path, _isEdited, ResponseHead) = (plain, head, null, null, false, null);
        CountTrustedHops();
        _trustedClient = TrustedHops > 0 ? ForwardedHeaders.CallerOf(Header(ForwardedHeaders.For), TrustedHops) : null;
        var normalizer = Connection.Listener.Model.Normalizer;
        return plain.Head.HasUnusualNames && !normalizer.AllowsUnderscores ? FallbackReason.RequestHeaders
            : PathNormalizer.IsAlwaysNormal(RawTarget) || TryNormalize(normalizer) ? null
            : FallbackReason.RequestLine;
    }

    public override ReadOnlySpan<char> GetPath(Span<char> scratch)
    {
        if (_target is not null)
        {
            return _target.AsSpan(0, _target.Length - Target.Query.Length);
        }

        var path = RawTarget.IndexOf((byte)'?') is >= 0 and var query ? RawTarget[..query] : RawTarget;
        return Encoding.ASCII.TryGetChars(path, scratch, out var length) ? scratch[..length] : Path;
    }

    protected override StringValues Field(string name) =>
        name == "Host" && !_isEdited && _edited is not { Count: > 0 } ? ReceivedHost() : Fields.Find(name);

    public override StringValues ResponseHeader(string name) => FieldLines.OfHead(ResponseHead).Find(name);

    public override string? QueryValue(string name) => QueryText.First(Target.Query, name);

    public override void CopyHeadersTo(FieldList fields)
    {
        for (var lines = Fields; lines.MoveNext();)
        {
            fields.Add(Encoding.ASCII.GetString(lines.Name), Encoding.Latin1.GetString(lines.Value));
        }
    }

    public override IHeaderEditor EditHeaders()
    {
        _isEdited = true;
        return Message;
    }

    public override void RewriteTarget(string target)
    {
        _isEdited = true;
        Message.SetTarget(target);
    }

    public override void EditSentTarget(Func<string, string> edit) => BeforeSend += head => ((MessageBuffer)head).EditTarget(edit);

    /// <summary>Writes the head of one attempt.</summary>
    /// <param name="to"><see cref="Message"/> as the pipeline has left it, or an empty buffer.</param>
    public void WriteHead(MessageBuffer to)
    {
        if (to.Count == 0)
        {
            Restore(to);
        }

        AddOwnHeaders(to);
        to.Append(_plain.Head.IsChunked ? "Transfer-Encoding: chunked\r\n"u8
            : _plain.Head.Length < 0 && _plain.NeedsLength ? "Content-Length: 0\r\n"u8
            : default);
        to.EndHead();
    }

    /// <summary>Frees the edited head. The view then shows the headers as they were received.</summary>
    public void ForgetEdits() => _edited?.Clear();

    protected TraceContext ReadTraceContext() => _plain.ReadTraceContext(_head.Span, Message);

    /// <summary>Detaches from <see cref="Message"/>, which is about to be sent or reused.</summary>
    protected void EndEdits()
    {
        if (_isEdited)
        {
            (_edited ??= new MessageBuffer(Services.Options.Buffers)).Append(Message.Written.Span);
            _isEdited = false;
        }
    }

    /// <summary>A plain request has exactly one, which rarely differs from that of the previous request.</summary>
    private string ReceivedHost()
    {
        var fields = FieldLines.OfHead(_head.Span);
        fields.MoveTo("Host");
        var host = fields.Value;
        return _lastHost is { } last && Ascii.Equals(host, last) ? last : _lastHost = Encoding.ASCII.GetString(host);
    }

    /// <summary>Parsing again for a retry saves all other requests from holding a second buffer while they wait.</summary>
    private void Restore(MessageBuffer to)
    {
        if (_edited is { Count: > 0 })
        {
            to.Append(_edited.Written.Span);
            to.HasUnusualNames = true;
        }
        else
        {
            PlainRequest.TryCopy(_head.Span, isHttp2 && _plain.HasBody, to, out _, out _);
            to.SetTarget(Target.Text);
        }
    }

    private bool TryNormalize(PathNormalizer normalizer)
    {
        var raw = Target.Text;
        var normal = normalizer.Normalize(raw);

        // Kestrel rejects an escaped NUL even where normalization is off.
        if (normal.Error is not null || normal.IsRedirect || RequestPath.WithoutQuery(raw).Contains("%00", StringComparison.Ordinal))
        {
            return false;
        }

        if (normal.Text != raw)
        {
            Message.SetTarget(_target = normal.Text);
        }

        return true;
    }
}
