using System.Net;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>A request on the general path: Kestrel parses it, and YARP sends it.</summary>
internal sealed class RequestContext : ProxyRequest
{
    private readonly IHttpRequestLifetimeFeature _lifetime;
    private readonly RequestLineReader? _requestLines;
    private readonly ConnectionAffinity _affinity;
    private readonly YarpSender _sender;
    private IHttpRequestFeature _request = null!;
    private NormalizedTarget _target;

    public RequestContext(IFeatureCollection features, ForwardingServices services, YarpSender sender)
        : base(features.GetRequiredFeature<ConnectionState>(), services)
    {
        _sender = sender;
        _lifetime = features.GetRequiredFeature<IHttpRequestLifetimeFeature>();
        Carrier = features.Get<StreamConnection>();
        _requestLines = features.Get<RequestLineReader>();
        _affinity = features.GetRequiredFeature<ConnectionAffinity>();
        Body = new ReplayableBody(services.Options.RetryBufferBytes, services.Options.Buffers);
        Http = new DefaultHttpContext(features);
        Transformer = new RequestTransformer(this);
    }

    /// <summary>Null for an HTTP/2 stream that Kestrel does not serve.</summary>
    public StreamConnection? Carrier { get; }

    public HttpTransformer Transformer { get; }

    public DefaultHttpContext Http { get; }

    /// <summary>The same as in <see cref="Http"/>, without its feature lookup on every access.</summary>
    public IHeaderDictionary RequestHeaders { get; private set; } = null!;

    public override bool IsGrpc => HeaderRules.IsGrpc(RequestHeaders);

    public override bool IsUpgrade => Upgrade.IsRequested(this);

    public override bool IsFromHttp2 => Http2Hint.IsIn(RequestHeaders);

    public override long? BodyLength => Body.Exists ? RequestHeaders.ContentLength : 0;

    public override bool IsStreamed => Body.Exists;

    public override bool CanReplay => Body.CanRewind;

    public override CancellationToken Aborted => Http.RequestAborted;

    /// <summary>The target to forward.</summary>
    public string RawTarget => _request.RawTarget;

    /// <summary>Whether it is a plain exchange of one request and one response, which a hedge can duplicate.</summary>
    public bool IsOrdinary => Affinity is null && OriginalTarget is null && !Upgrade.IsRequested(this) && !TrailersAndHints.IsNeeded(this);

    /// <summary>Response body bytes relayed so far, or the size of a local reply.</summary>
    public long BytesSent =>
        HttpMethods.IsHead(Method) || Http.Response.StatusCode is StatusCodes.Status204NoContent or StatusCodes.Status304NotModified ? 0
        : BytesRelayed ?? Http.Response.ContentLength ?? 0;

    protected override long BytesReceived => Body.Count;

    /// <summary>Whether the upstream's response headers have arrived.</summary>
    public bool HasResponse { get; set; }

    /// <summary>
    /// Called when the upstream's status and headers are in the response, before it starts; again after a retry. It takes the body, and
    /// returns the one to send.
    /// </summary>
    public Func<HttpContent, HttpContent>? OnResponse { get; set; }

    /// <summary>The compressed body. The request ends its claim, whatever becomes of the response.</summary>
    public GzipContent? Compressed
    {
        get;
        set
        {
            field?.Dispose();
            field = value;
        }
    }

    /// <summary>Whether the response is uncompressed only because too many others are being compressed.</summary>
    public bool IsCompressionShed { get; set; }

    /// <summary>Whether the upstream's response came to its end, body and trailers.</summary>
    public bool IsResponseComplete { get; private set; }

    /// <summary>The normalized target, which replaces the raw one for routing, authorization and forwarding.</summary>
    public override NormalizedTarget Target => _target;

    /// <summary>Set when the client's target is forwarded in another form than <see cref="Target"/>.</summary>
    public OriginalTarget? OriginalTarget { get; private set; }

    /// <summary>The upstream's connection, from its 101 until <see cref="Upgrade.AcceptAsync"/> takes it.</summary>
    public UpgradedContent? Upgraded { get; set; }

    /// <summary>Set once the client has its 101. The request's host must run it, and it reports the request when it ends.</summary>
    public Tunnel? Tunnel { get; set; }

    /// <summary>What an upgrade has taken of its peer's share of the memory. It ends with the tunnel, or else with the request.</summary>
    public IDisposable? MemoryShare { get; set; }

    public override TunnelClaims? TunnelClaims => Tunnel?.Claims;

    /// <summary>The request body, buffered for retries.</summary>
    public ReplayableBody Body { get; }

    public override string Method => _request.Method;

    public override string Protocol => _request.Protocol;

    public override IPAddress? Client => Http.Connection.RemoteIpAddress;

    public override IEnumerable<KeyValuePair<string, StringValues>> Headers => RequestHeaders;

    protected override StringValues Field(string name) => RequestHeaders[name];

    public override StringValues ResponseHeader(string name) => Http.Response.Headers[name];

    public override string? QueryValue(string name) => QueryText.First(Http.Request.QueryString.Value, name);

    public void Enter(IFeatureCollection features)
    {
        Http.Initialize(features);
        (HasResponse, IsResponseComplete) = (false, false);
        var request = _request = features.GetRequiredFeature<IHttpRequestFeature>();
        var headers = RequestHeaders = request.Headers;
        OriginalTarget = OriginalTarget.Of(_requestLines?.BeginRequest(request) ?? request.RawTarget);
        CountTrustedHops();
        var options = Services.Options;
        var certificateHops = options.TrustedProxies.IsEmpty ? options.CertificateHops : Math.Min(options.CertificateHops, TrustedHops);
        HeaderRules.Clean(headers, certificateHops);
        Upgrade.RemoveHttpOffers(headers);
        Affinity = _affinity.Claims(request, isFromPeer: Connection.Peer is not null) ? _affinity : null;
        if (_affinity.Pin.IsExclusive)
        {
            // The fast path knows only shared connections.
            Carrier?.Interceptor = null;
        }

        var normal = Connection.Listener.Model.Normalizer;
        Carrier?.BeginRequest(HeaderRules.IsLast(request) ? ConnectionState.HalfCloseGrace : TimeSpan.Zero);
        _target = HeaderRules.Ambiguity(request) is { } ambiguity ? NormalizedTarget.Invalid(ambiguity)
            : normal.Normalize(OriginalTarget?.Equivalent ?? request.RawTarget, headers);
        request.RawTarget = Target.Text;
        Body.Begin(Http);
        Begin();
    }

    public void Leave()
    {
        var isTunneled = Tunnel is not null;
        if (isTunneled)
        {
            (BeforeSend, OnStatus) = (null, null);
        }
        else
        {
            MemoryShare?.Dispose();
            var grpcStatus = IsGrpc ? GrpcStatus.OfHeaders(Http.Response) : null;
            End(Http.Response.StatusCode, grpcStatus, BytesSent, Services.Time.GetTimestamp());
        }

        Upgraded?.Dispose();
        (Upgraded, Tunnel, MemoryShare) = (null, null, null);
        (Compressor, Compressed, IsCompressionShed) = (null, null, false);
        Connection.RequestEnded(isCanceled: !IsResponseComplete && Http.RequestAborted.IsCancellationRequested);
        if (Body.IsReceived && !isTunneled)
        {
            Carrier?.ExpectRequest();
            _requestLines?.ExpectRequest();
        }

        Body.End();
        Http.Uninitialize();
        Carrier?.EndRequest();
    }

    public override bool IsUploading() => !Body.IsReceived;

    public override bool IsStreamReset() => Carrier is { IsStreamReset: true };

    public override IHeaderEditor EditHeaders() => new HeaderDictionaryEditor(RequestHeaders);

    public override void RewriteTarget(string target) => _request.RawTarget = target;

    public override void EditSentTarget(Func<string, string> edit) => BeforeSend += _ => RewriteTarget(edit(RawTarget));

    public override void EditResponse(Action<IHeaderEditor> edit) => Http.Response.OnStarting(() =>
    {
        edit(new HeaderDictionaryEditor(Http.Response.Headers));
        return Task.CompletedTask;
    });

    public override PooledTask<AttemptResult> SendAsync(AppClient? app, RequestTimeouts? timeouts)
    {
        if (Lane == Lane.Pipeline)
        {
            Body.Rewind();
            ClearResponse();
        }

        Lane = Lane.Pipeline;
        return _sender.SendAsync(this, app, timeouts?.Attempt ?? default);
    }

    public void EndResponse() => IsResponseComplete = true;

    /// <summary>Waits for a pipeline, and sends its local reply if it has one.</summary>
    public async Task RespondAsync(PooledTask<LocalReply?> processing)
    {
        if (await processing is not { } reply)
        {
            return;
        }

        var response = Http.Response;
        Fail(reply.Flag);
        if (Lane == Lane.Pipeline)
        {
            ClearResponse();
        }

        if (reply.ClosesConnection && HttpProtocol.IsHttp2(Protocol))
        {
            Http.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        }
        else if (reply.ClosesConnection)
        {
            response.Headers.Connection = "close";
        }

        var body = reply.Render(new HeaderDictionaryEditor(response.Headers), IsGrpc);
        response.StatusCode = reply.HttpStatus(IsGrpc);
        response.ContentLength = body?.Length;
        if (body is { Length: > 0 } && !HttpMethods.IsHead(Method))
        {
            await response.Body.WriteAsync(body);
        }

        if (reply.AbortsConnection)
        {
            await response.CompleteAsync();
            await Task.Delay(LocalReply.AbortDelay, Services.Time);
            Http.Abort();
        }
    }

    protected override void AbortClient() => _lifetime.Abort();

    private void ClearResponse()
    {
        Http.Response.Clear();
        Http.Features.Set<IForwarderErrorFeature>(null);
        (HasResponse, IsResponseComplete, PeerFlag, BytesRelayed) = (false, false, ResponseFlag.None, null);
    }
}
