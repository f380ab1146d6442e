using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Http.Streams;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>The request of an HTTP/2 stream.</summary>
internal sealed class Http2RequestFeature
    : HttpRequestFeature, IRequestBodyPipeFeature, IHttpRequestBodyDetectionFeature, IHttpRequestTrailersFeature,
        IHttpExtendedConnectFeature, IDisposable
{
    /// <summary>One DATA frame of the default size. An idle stream holds no buffer.</summary>
    private static readonly StreamPipeReaderOptions ReaderOptions = new(bufferSize: 16 * 1024, leaveOpen: true, useZeroByteReads: true);

    private readonly Http2ServerStream _stream;
    private readonly Http2ResponseFeature _response;
    private readonly Http2LifetimeFeature _lifetime;
    private readonly BodyStream _body;
    private PipeReader? _reader;
    private IHeaderDictionary? _trailers;
    private bool _expectsContinue;

    /// <param name="stream">Not owned.</param>
    /// <param name="response">Sends 100 (Continue), and the headers that begin a tunnel.</param>
    /// <param name="lifetime">Notified when a read fails.</param>
    public Http2RequestFeature(Http2ServerStream stream, Http2ResponseFeature response, Http2LifetimeFeature lifetime)
    {
        (_stream, _response, _lifetime) = (stream, response, lifetime);
        var head = stream.Head.Span;
        var line = head[..head.IndexOf((byte)'\r')];
        var space = line.IndexOf((byte)' ');
        (Protocol, Scheme) = (HttpProtocol.Http2, stream.Scheme);
        Method = Encoding.Latin1.GetString(line[..space]);
        RawTarget = Encoding.Latin1.GetString(line[(space + 1)..line.LastIndexOf((byte)' ')]);
        Headers = FieldText.Parse(head[(line.Length + 2)..]);
        Body = _body = new BodyStream(this);
        if (RawTarget.StartsWith('/'))
        {
            // The path stays encoded: routing and forwarding use the raw target.
            (Path, QueryString) = RawTarget.IndexOf('?') is >= 0 and var query ? (RawTarget[..query], RawTarget[query..]) : (RawTarget, "");
        }

        // Some clients end even a GET with an empty DATA frame.
        var isEmpty = stream is { HasPeerEnded: true, Available: 0 } && Headers.Trailer.Count == 0;
        CanHaveBody = stream.HasBody && !isEmpty && !IsExtendedConnect;
        _expectsContinue = string.Equals(Headers.Expect, "100-continue", StringComparison.OrdinalIgnoreCase);
    }

    public bool CanHaveBody { get; }

    public PipeReader Reader => _reader ??= PipeReader.Create(_body, ReaderOptions);

    public bool IsExtendedConnect => _stream.Protocol is not null;

    string? IHttpExtendedConnectFeature.Protocol => _stream.Protocol;

    bool IHttpRequestTrailersFeature.Available => _trailers is not null;

    public IHeaderDictionary Trailers => _trailers ?? throw new InvalidOperationException("The request body has not been read to its end.");

    /// <summary>Sends the response headers of an extended CONNECT (RFC 8441).</summary>
    public async ValueTask<Stream> AcceptAsync()
    {
        await _response.StartAsync();
        return new Http2TunnelStream(_stream);
    }

    public void Dispose()
    {
        // An abandoned upload may still be reading into the reader's buffer, which must then not return to the pool.
        if (_trailers is not null)
        {
            _reader?.Complete();
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        if (_expectsContinue && _stream is { HasPeerEnded: false, Available: 0 })
        {
            await _response.SendAsync(StatusCodes.Status100Continue, []);
        }

        _expectsContinue = false;
        try
        {
            var count = await _stream.ReadAsync(buffer, cancellation);
            if (count == 0 && !buffer.IsEmpty)
            {
                _trailers ??= FieldText.Parse(_stream.Trailers.Span);
            }

            return count;
        }
        catch (IOException)
        {
            _lifetime.OnStreamReset();
            throw;
        }
    }

    private sealed class BodyStream(Http2RequestFeature request) : ReadOnlyStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            request.ReadAsync(buffer, cancellationToken);
    }
}
