using System.Net;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// The state of one request in Kestrel, reused for later requests on the same connection or stream slot. It is also YARP's transformer,
/// which avoids a lookup and an allocation per request.
/// </summary>
internal sealed partial class RequestContext : HttpTransformer, IActiveRequest, IForwardedRequest
{
    private readonly DrainState _drain;
    private readonly TimeProvider _time;
    private readonly BufferBudget _buffers;
    private readonly TokenProviders _providers;
    private readonly IHttpRequestLifetimeFeature _lifetime;
    private readonly int _certificateHops;
    private readonly StreamConnection? _carrier;
    private readonly IFastPathHandoff? _handoff;
    private readonly RequestLineReader? _requestLines;
    private readonly ConnectionAffinity _affinity;
    private IHttpRequestFeature _request = null!;

    public RequestContext(
        IFeatureCollection features, ProxyEngineOptions options, TokenProviders tokens, DrainState drain,
        RetryMetrics retries, TimeProvider time, IRandom random)
    {
        (_providers, _drain, _time, _buffers) = (tokens, drain, time, options.Buffers);
        _certificateHops = options.CertificateHops;
        Body = new ReplayableBody(options.RetryBufferBytes);
        Connection = features.Get<ConnectionState>()
            ?? throw new InvalidOperationException("The connection has no ConnectionState feature.");
        _lifetime = features.GetRequiredFeature<IHttpRequestLifetimeFeature>();
        _carrier = features.Get<StreamConnection>();
        _handoff = _carrier?.Interceptor as IFastPathHandoff;
        _requestLines = _carrier?.Transport as RequestLineReader;
        _affinity = features.GetRequiredFeature<ConnectionAffinity>();
        Http = new DefaultHttpContext(features);
        Attempts = new RequestAttempts(this, options.MaxAttempts, retries, time, random);
    }

    public ConnectionState Connection { get; }

    int IActiveRequest.Slot { get; set; }

    public DefaultHttpContext Http { get; }

    /// <summary>The same as in <see cref="Http"/>, without its feature lookup on every access.</summary>
    public IHeaderDictionary RequestHeaders { get; private set; } = null!;

    public bool IsGrpc => HeaderRules.IsGrpc(RequestHeaders);

    /// <summary>Whether it needs nothing that only the proxy's own connection pools support.</summary>
    public bool IsOrdinary => Affinity is null && OriginalTarget is null && !Upgrade.IsRequested(this) && !TrailersAndHints.IsNeeded(this);

    /// <summary>The proxy's own response flag; none when the response is the upstream's.</summary>
    public ResponseFlag Flag { get; set; }

    /// <summary>
    /// The flag of a response that the peer's sidecar or gateway generated. It is only reported: unlike <see cref="Flag"/>, it does not
    /// mean that this proxy has ended the request.
    /// </summary>
    public ResponseFlag PeerFlag { get; private set; }

    /// <summary>Request body bytes read so far. A body that the fast path sent with the head is read again only for a retry.</summary>
    public long BytesReceived => Math.Max(Body.Count, FastPath?.BytesReceived ?? 0);

    /// <summary>Bytes read from the upstream's response body; null until a response is relayed.</summary>
    public long? BytesRelayed { get; set; }

    /// <summary>Response body bytes relayed so far, or the size of a local reply.</summary>
    public long BytesSent =>
        HttpMethods.IsHead(Method) || Http.Response.StatusCode is StatusCodes.Status204NoContent or StatusCodes.Status304NotModified ? 0
        : BytesRelayed ?? Http.Response.ContentLength ?? 0;

    /// <summary>The timestamp at which the request arrived.</summary>
    public long Started { get; private set; }

    /// <summary>The timestamp at which the upstream's response headers arrived; 0 until then.</summary>
    public long ResponseStarted { get; private set; }

    /// <summary>Called when the upstream's status and headers are in the response, before it starts; again after a retry.</summary>
    public Action? OnResponseHeaders { get; set; }

    /// <summary>Whether the upstream's response came to its end, body and trailers.</summary>
    public bool IsResponseComplete { get; private set; }

    /// <summary>The X-Forwarded-Client-Cert value for the app. Inbound only.</summary>
    public string? ClientCertificateHeader { get; set; }

    /// <summary>The normalized target, which replaces the raw one for routing, authorization and forwarding.</summary>
    public NormalizedTarget Target { get; private set; }

    /// <summary>Set when the client's target is forwarded in another form than <see cref="Target"/>.</summary>
    public OriginalTarget? OriginalTarget { get; private set; }

    /// <summary>Set when the request must not share its upstream connection with other clients.</summary>
    public ConnectionAffinity? Affinity { get; private set; }

    /// <summary>Set after a 101 response. The forwarder then calls <see cref="Upgrade.RelayAsync"/>.</summary>
    public UpgradedContent? Tunnel { get; private set; }

    /// <summary>The request body, buffered for retries.</summary>
    public ReplayableBody Body { get; }

    /// <summary>The request's JWTs; set once its permissions have been evaluated.</summary>
    public RequestTokens? Tokens { get; private set; }

    /// <summary>Null while tracing is off, and for exposed paths.</summary>
    public RequestTrace? Trace { get; set; }

    public string? TraceId => Trace is null ? TraceHeaders.Read(this).TraceIdText : Trace.TraceId;

    /// <summary>Used on the outbound side.</summary>
    public RequestAttempts Attempts { get; }

    /// <summary>Set while the forwarder has yet to resume an attempt that the fast path began.</summary>
    public FastPathProgress? Resumed { get; private set; }

    /// <summary>The gRPC status among the trailers of the upstream's response.</summary>
    public int? TrailingGrpcStatus { get; private set; }

    /// <summary>Set on the outbound side once the request was routed.</summary>
    public ClusterState? Cluster { get; set; }

    /// <summary>Whether the local app speaks HTTP/2 with prior knowledge to a mesh service that may speak it too.</summary>
    public bool NeedsHttp2Hint =>
        Cluster is not null && HttpProtocol.IsHttp2(Protocol) && Connection.Listener.Model.Ingress is null
        && Attempts.Endpoint.Target.Outside is null && Http2Hint.IsNeeded(Cluster.Model.Config.Protocol, IsGrpc);

    /// <summary>The fast path's progress before it fell back; null if there is none.</summary>
    public FastPathProgress? FastPath { get; private set; }

    /// <summary>The data path that the request has taken so far.</summary>
    public Lane Lane { get; set; }

    public string Method => _request.Method;

    public string Path => Target.Path;

    public string Protocol => _request.Protocol;

    public string Scheme => Http.Request.Scheme;

    public IPAddress? Client => Http.Connection.RemoteIpAddress;

    public IEnumerable<KeyValuePair<string, StringValues>> Headers => RequestHeaders;

    public StringValues Header(string name) => RequestHeaders[name];

    public StringValues ResponseHeader(string name) => Http.Response.Headers[name];

    public string? QueryValue(string name) => QueryText.First(Http.Request.QueryString.Value, name);

    public void Enter(IFeatureCollection features)
    {
        Http.Initialize(features);
        Lane = Lane.Reject;
        ForgetResponse();
        Cluster = null;
        TrailingGrpcStatus = null;
        Attempts.FastPath = FastPath = (_carrier is null ? features.Get<IFastPathHandoff>() : _handoff)?.TakeProgress();
        Tokens = FastPath?.Tokens?.For(this);
        Flag = FastPath?.Flag ?? ResponseFlag.None;
        Resumed = FastPath is { IsSent: true } ? FastPath : null;
        Started = FastPath?.Started ?? _time.GetTimestamp();
        var request = _request = features.GetRequiredFeature<IHttpRequestFeature>();
        var headers = RequestHeaders = request.Headers;
        OriginalTarget = OriginalTarget.Of(_requestLines?.BeginRequest(request) ?? request.RawTarget);
        HeaderRules.Clean(headers, _certificateHops);
        Upgrade.RemoveHttpOffers(headers);
        Affinity = _affinity.Claims(request, isFromPeer: Connection.Peer is not null) ? _affinity : null;
        if (_affinity.Pin.IsExclusive)
        {
            // The fast path knows only shared connections.
            _carrier?.Interceptor = null;
        }

        var normal = Connection.Listener.Model.Normalizer;
        _carrier?.BeginRequest(HeaderRules.IsLast(request) ? ConnectionState.HalfCloseGrace : TimeSpan.Zero);
        Target = HeaderRules.Ambiguity(request) is { } ambiguity ? NormalizedTarget.Invalid(ambiguity)
            : normal.TryClean(headers) ? normal.Normalize(OriginalTarget?.Equivalent ?? request.RawTarget)
            : NormalizedTarget.Invalid("header names must not contain '_'");
        request.RawTarget = Target.Text;
        Body.Begin(Http);
        if (FastPath?.Body is { } sent)
        {
            headers.ContentLength = sent.ContentLength;
            Body.Resume(sent);
        }

        Connection.Requests.Enter(this);
        Connection.Pending.Dispose();
    }

    public void Leave()
    {
        Connection.Requests.Leave(this);

        // Frees the connection if the forwarder never resumed the exchange; otherwise a no-op.
        FastPath?.Exchange?.Release();
        Tunnel?.Dispose();
        Tunnel = null;
        Connection.RequestEnded(isCanceled: !IsResponseComplete && Http.RequestAborted.IsCancellationRequested);
        Attempts.FastPath?.Release();
        Attempts.FastPath = FastPath = Resumed = null;
        if (Body.IsReceived)
        {
            _carrier?.ExpectRequest();
            _requestLines?.ExpectRequest();
        }

        Body.End();
        Http.Uninitialize();
        _carrier?.EndRequest();
    }

    /// <summary>Called once, by the forwarder.</summary>
    public bool Authorize(RequestPermissions permissions) => RequestAuthorizer.Allows(permissions, this, Tokens ??= NewTokens());

    public IHeaderEditor EditHeaders() => new HeaderDictionaryEditor(RequestHeaders);

    /// <summary>Generated cookies are set when the response starts, as failed attempts clear its headers.</summary>
    public ulong? Hash(ClusterState cluster)
    {
        var hash = FastPath is { Endpoint: not null } ? FastPath.Hash : cluster.HashOf(this, Target.Query, Client);
        if (hash.Cookies.Count > 0)
        {
            Http.Response.OnStarting(
                static state =>
                {
                    var (result, response) = ((HashResult, HttpResponse))state;
                    result.SetCookies(new HeaderDictionaryEditor(response.Headers));
                    return Task.CompletedTask;
                },
                (hash, Http.Response));
        }

        return hash.Value;
    }

    (IRequestView Request, long Started, bool IsGrpc) IActiveRequest.Describe() => (this, Started, IsGrpc);

    /// <summary>Thread-safe while the request runs: the state that it reads no longer changes.</summary>
    bool IActiveRequest.IsAllowedBy(RequestPermissions permissions) => RequestAuthorizer.Allows(permissions, this, NewTokens());

    private RequestTokens NewTokens() => new(_providers, this, Target.Text);

    void IActiveRequest.Abort()
    {
        Flag = ResponseFlag.INT;
        _lifetime.Abort();
    }

    /// <summary>Resets the request and response for a retry. The response must not have started.</summary>
    public void Reset()
    {
        Body.Rewind();
        Clear();
    }

    /// <summary>Clears the response so that another can be written.</summary>
    public void Clear()
    {
        Http.Response.Clear();
        Http.Features.Set<IForwarderErrorFeature>(null);
        ForgetResponse();
    }

    public void EndResponse() => IsResponseComplete = true;

    /// <summary>Once the response has started, only the reply's flag is recorded.</summary>
    public async Task ReplyAsync(LocalReply reply)
    {
        var response = Http.Response;
        Flag = Flag == ResponseFlag.None ? reply.Flag : Flag;
        if (response.HasStarted)
        {
            return;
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
        (response.StatusCode, response.ContentLength) = (reply.HttpStatus(IsGrpc), body.Length);
        if (body.Length > 0 && !HttpMethods.IsHead(Method))
        {
            await response.Body.WriteAsync(body);
        }

        if (reply.AbortsConnection)
        {
            await response.CompleteAsync();
            await Task.Delay(LocalReply.AbortDelay, _time);
            Http.Abort();
        }
    }

    private void ForgetResponse() => (ResponseStarted, IsResponseComplete, PeerFlag, BytesRelayed) = (0, false, ResponseFlag.None, null);
}
