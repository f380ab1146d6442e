using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;
using Konsul.Mesh.Proxy.Core.Resilience.Queueing;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>
/// A request as a <see cref="RequestPipeline"/> sees it. Each data path derives from it to read, edit and send the request, and reuses
/// the object for later requests on the same connection or stream slot.
/// </summary>
internal abstract class ProxyRequest(ConnectionState connection, ForwardingServices services)
    : IRequestView, IActiveRequest, IEditedRequest
{
    private bool _hasResponse;
    private volatile bool _isResponseStreamed;
    private ByteCursor _reported;
    private long _respondedAt;

    public ConnectionState Connection => connection;

    public ForwardingServices Services => services;

    int IActiveRequest.Slot { get; set; }

    public bool IsOverdue { get; set; }

    /// <summary>Whether the client says that this is its own retry of a request. The proxy's retries would multiply with those.</summary>
    public bool IsRepeat { get; set; }

    /// <summary>The timestamp at which the request arrived.</summary>
    public long Started { get; private set; }

    public RequestDestination Destination { get; set; }

    /// <summary>Decides which mirrors get a copy; null until it is drawn. A request that falls back takes it along.</summary>
    public int? MirrorSample { get; set; }

    /// <summary>Set once the request has been routed; null for a request to the local app.</summary>
    public ClusterState? Cluster { get; set; }

    /// <summary>Used for a request that has a <see cref="Cluster"/>.</summary>
    public RequestAttempts Attempts => field ??= new(this, services.Options.MaxAttempts, services.Retries, services.Time, services.Random);

    /// <summary><see cref="Lane.Reject"/> until the first attempt.</summary>
    public Lane Lane { get; protected set; }

    /// <summary>The proxy's own response flag; none when the response is the upstream's.</summary>
    public ResponseFlag Flag { get; set; }

    /// <summary>
    /// The flag of a response that the peer's sidecar or gateway generated. It is only reported: unlike <see cref="Flag"/>, it does not
    /// mean that this proxy has ended the request.
    /// </summary>
    public ResponseFlag PeerFlag { get; set; }

    /// <summary>Bytes read from the upstream's response body; null until a response is relayed.</summary>
    public long? BytesRelayed { get; set; }

    /// <summary>The gRPC status among the trailers of the upstream's response.</summary>
    public int? TrailingGrpcStatus { get; set; }

    /// <summary>The X-Forwarded-Client-Cert value for the app. Inbound only.</summary>
    public string? ClientCertificateHeader { get; set; }

    /// <summary>Edits the headers of each attempt, after the proxy has added its own.</summary>
    public Action<IHeaderEditor>? BeforeSend { get; set; }

    /// <summary>Gets the status of the upstream's response before the client does.</summary>
    public Action<int>? OnStatus { get; set; }

    /// <summary>Set from its arrival at the app's concurrency limit until <see cref="LeaveApp"/>.</summary>
    public AppCall? AppCall { get; set; }

    /// <summary>Null unless the response may be compressed.</summary>
    public ResponseCompressor? Compressor { get; set; }

    /// <summary>The request's JWTs; set once its permissions have been evaluated.</summary>
    public RequestTokens? Tokens { get; private set; }

    /// <summary>Null while tracing is off, and for exposed paths.</summary>
    public RequestTrace? Trace { get; set; }

    public string? TraceId => Trace is null ? TraceHeaders.Read(this).TraceIdText : Trace.TraceId;

    /// <summary>Set when the request must not share its upstream connection with other clients.</summary>
    public ConnectionAffinity? Affinity { get; protected set; }

    public abstract string Method { get; }

    public abstract NormalizedTarget Target { get; }

    public virtual string Path => Target.Path;

    public abstract string Protocol { get; }

    /// <summary>That of the listener, whatever an HTTP/2 client claims.</summary>
    public string Scheme => connection.Listener.Model.Ingress?.Tls is null ? "http" : "https";

    /// <summary>How many proxies in front are believed about the client. Zero for a request from a peer.</summary>
    public int TrustedHops { get; private set; }

    public string ClientScheme =>
        (IsBehindTrustedProxy ? ForwardedHeaders.SchemeOf(Header(ForwardedHeaders.Proto), Math.Max(1, TrustedHops)) : null) ?? Scheme;

    public abstract IPAddress? Client { get; }

    public abstract IEnumerable<KeyValuePair<string, StringValues>> Headers { get; }

    public abstract bool IsGrpc { get; }

    public abstract bool IsUpgrade { get; }

    /// <summary>Set once an upgrade has succeeded. A stage then leaves its counts to the tunnel instead of releasing them.</summary>
    public virtual TunnelClaims? TunnelClaims => null;

    /// <summary>Whether a peer says that its client spoke HTTP/2.</summary>
    public abstract bool IsFromHttp2 { get; }

    /// <summary>In bytes; null if unknown.</summary>
    public abstract long? BodyLength { get; }

    /// <summary>Whether the body has yet to be read from the client.</summary>
    public abstract bool IsStreamed { get; }

    /// <summary>Whether the request can be sent again from its first byte.</summary>
    public abstract bool CanReplay { get; }

    /// <summary>Canceled when the client has gone.</summary>
    public abstract CancellationToken Aborted { get; }

    /// <summary>The bytes of the request's body so far. A report reads it from another thread.</summary>
    protected virtual long BytesReceived => 0;

    private bool IsBehindTrustedProxy => TrustedHops > 0 || connection.IsTlsOffloaded;

    private EndpointState? LastEndpoint => Cluster is null || Lane == Lane.Reject ? null : Attempts.Endpoint;

    private ClusterState? Called => LastEndpoint is null ? Cluster : Attempts.Called;

    IPEndPoint? IEditedRequest.Remote => connection.Remote as IPEndPoint;

    int IEditedRequest.LocalPort => (connection.Destination ?? connection.Listener.Address).Port;

    string? IEditedRequest.ServerName => connection.ServerName;

    DateTimeOffset IEditedRequest.Now => services.Time.GetUtcNow();

    StringValues IEditedRequest.HeaderOrPseudoHeader(string name) => Header(name);

    public StringValues Header(string name) =>
        name is [':', ..] ? PseudoHeaders.ValueOf(name, Method, Scheme, Field("Host"), Target.Text) : Field(name);

    /// <summary>The port that the client dialed. A proxy in front may listen on another one than it forwards to.</summary>
    public int ClientPort(int listenerPort) => IsBehindTrustedProxy
        ? ForwardedHeaders.PortOf(Header(ForwardedHeaders.Port)) ?? HostName.PortOf(Header("Host"), ClientScheme == "https")
        : listenerPort;

    /// <summary>Whether the client has yet to send a part of the body. From any thread.</summary>
    public virtual bool IsUploading() => false;

    /// <summary>Whether the peer has reset its kmux stream. <see cref="Aborted"/> shows that only when the body has been read.</summary>
    public virtual bool IsStreamReset() => false;

    public abstract StringValues ResponseHeader(string name);

    public abstract string? QueryValue(string name);

    public virtual ReadOnlySpan<char> GetPath(Span<char> scratch) => Target.Text.AsSpan(0, Target.Text.Length - Target.Query.Length);

    /// <summary>Adds one field for each value of <see cref="Headers"/>, without pseudo-headers.</summary>
    public virtual void CopyHeadersTo(FieldList fields)
    {
        foreach (var (name, values) in Headers)
        {
            foreach (var value in HttpSyntax.IsToken(name) ? values : default)
            {
                fields.Add(name, value ?? "");
            }
        }
    }

    /// <summary>The headers to forward. Later stages and the access log see the edits.</summary>
    public abstract IHeaderEditor EditHeaders();

    /// <summary>Replaces the target that is forwarded, but not <see cref="Target"/>.</summary>
    public abstract void RewriteTarget(string target);

    /// <summary>Edits the target of each attempt, after any <see cref="RewriteTarget"/>. The edit must be idempotent.</summary>
    public abstract void EditSentTarget(Func<string, string> edit);

    /// <summary>Edits the headers of the response, whether it is relayed or local. The edit that was added last runs first.</summary>
    public abstract void EditResponse(Action<IHeaderEditor> edit);

    /// <summary>Makes one attempt, and relays its response unless <see cref="AcceptResponse"/> discards it.</summary>
    /// <param name="app">Null sends it to the current endpoint of <see cref="Attempts"/>.</param>
    /// <param name="timeouts">Already running; null if there are none.</param>
    public abstract PooledTask<AttemptResult> SendAsync(AppClient? app, RequestTimeouts? timeouts);

    /// <summary>Evaluates the permissions, and keeps the JWTs that they asked for in <see cref="Tokens"/>.</summary>
    public bool Authorize(RequestPermissions permissions) =>
        RequestAuthorizer.Allows(permissions, this, Tokens = new(services.Tokens, this, Target.Text, services.Tokens.Metrics));

    /// <summary>Adds the headers that the proxy itself sends to the next hop.</summary>
    public void AddOwnHeaders(IHeaderEditor headers)
    {
        Trace?.Inject(headers);
        if (ClientCertificateHeader is not null)
        {
            HeaderRules.Set(headers, HeaderRules.ForwardedClientCertificate, ClientCertificateHeader);
        }
        else if (Cluster is not null && Protocol is "HTTP/2" && connection.Listener.Model.Ingress is null
            && Attempts.Endpoint.Target.Outside is null && Http2Hint.IsNeeded(Cluster.Model.Config.Protocol, IsGrpc))
        {
            Http2Hint.AddTo(headers);
        }

        if (Cluster is not null && Attempts.Endpoint.RewrittenHost is { } host)
        {
            HeaderRules.Set(headers, "Host", host);
        }

        // Only on this copy: the request keeps its JWTs, by which a changed intention judges it again.
        if (connection.Peer is not null)
        {
            RequestTokens.Apply(services.Tokens, Tokens, headers);
        }

        BeforeSend?.Invoke(headers);
    }

    /// <summary>Records the head of an upstream's response.</summary>
    /// <param name="flags">Those of a peer's local reply. A flag that only a newer peer knows counts as none.</param>
    /// <param name="hasLength">Whether the length of its body is known.</param>
    /// <returns>False when it is discarded for a retry.</returns>
    public bool AcceptResponse(int status, string? flags, int? grpcStatus, bool hasLength)
    {
        if (Cluster is not null && !Attempts.Accepts(status, flags, grpcStatus))
        {
            return false;
        }

        (_hasResponse, _respondedAt) = (true, services.Time.GetTimestamp());
        _isResponseStreamed = !hasLength;
        LeaveApp(Outcomes.ResultOf(status, grpcStatus), isAbandoned: false);
        OnStatus?.Invoke(status);
        PeerFlag = flags is not null && Enum.TryParse(flags, out ResponseFlag flag) && Enum.GetName(flag) == flags ? flag : default;
        return true;
    }

    /// <summary>Gives up its place under the app's concurrency limit, if it still has one.</summary>
    /// <param name="isAbandoned">Whether the app may still work on it.</param>
    public void LeaveApp(CallResult result, bool isAbandoned)
    {
        if (AppCall is { } call)
        {
            AppCall = null;
            services.Concurrency.End(call, result, isAbandoned);
        }
    }

    /// <summary>Sets <see cref="Flag"/> unless the request has already failed for another reason.</summary>
    public void Fail(ResponseFlag flag) => Flag = Flag == ResponseFlag.None ? flag : Flag;

    /// <summary>Ends early when the client goes.</summary>
    public async ValueTask DelayAsync(TimeSpan delay)
    {
        // On another thread, the request would use or open another loop's link.
        var loop = EventLoop.Current;
        var time = loop?.Adopt(services.Time) ?? services.Time;
        await Task.Delay(delay, time, Aborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await new LoopSwitch(loop);
    }

    OpenRequest IActiveRequest.Describe() =>
        new(this, Started, IsGrpc, _hasResponse, Called) { StreamingSince = _isResponseStreamed ? _respondedAt : null };

    ByteCounts IActiveRequest.TakeUnreportedBytes() => _reported.Advance(new ByteCounts(BytesReceived, BytesRelayed ?? 0));

    /// <summary>Thread-safe while the request runs: the state that it reads no longer changes.</summary>
    bool IActiveRequest.IsAllowedBy(RequestPermissions permissions) =>
        RequestAuthorizer.Allows(permissions, this, new(services.Tokens, this, Target.Text, metrics: null));

    void IActiveRequest.Abort(ResponseFlag reason)
    {
        Flag = reason;
        AbortClient();
    }

    protected abstract StringValues Field(string name);

    protected abstract void AbortClient();

    /// <summary>Registers the request before its peer's authorization is read, so that a later denial finds it.</summary>
    protected void Begin()
    {
        (Started, Lane, Flag, PeerFlag) = (services.Time.GetTimestamp(), Lane.Reject, ResponseFlag.None, ResponseFlag.None);
        (Cluster, Tokens, BytesRelayed, TrailingGrpcStatus) = (null, null, null, null);
        (_hasResponse, IsOverdue) = (false, false);
        _isResponseStreamed = false;
        _reported = default;
        IsRepeat = false;
        connection.Requests.Enter(this);
        connection.Pending.Dispose();
    }

    /// <summary>Call it before the headers are edited.</summary>
    protected void CountTrustedHops()
    {
        var options = services.Options;
        if (connection.Peer is not null || options.TrustedProxies.IsEmpty)
        {
            TrustedHops = connection.Peer is null ? options.TrustedHops : 0;
            return;
        }

        var remote = (connection.Remote as IPEndPoint)?.Address;
        var forwardedFor = Header(ForwardedHeaders.For);
        TrustedHops = ForwardedHeaders.CountHops(options.TrustedProxies.AsSpan(), options.TrustedHops, remote, forwardedFor);
    }

    /// <summary>Reports the request and unregisters it.</summary>
    /// <param name="grpcStatus">The one in the response headers.</param>
    protected void End(int status, int? grpcStatus, long bytesSent, long now)
    {
        var blamesClient = Flag is ResponseFlag.DC or ResponseFlag.DPE;
        if (blamesClient && connection.IsShed)
        {
            Flag = ResponseFlag.OM;
            status = _hasResponse ? status : LocalReply.ShortOfMemory.Status;
        }

        var flag = Flag == ResponseFlag.None ? PeerFlag : Flag;
        var endpoint = LastEndpoint;
        var duration = services.Time.GetElapsedTime(Started, now);
        var isStream = _hasResponse && duration >= RequestReporter.OverdueAfter && MayBeStream();
        var ended = new CompletedRequest(this, Lane, duration, status, flag)
        {
            StreamLatency = isStream ? services.Time.GetElapsedTime(Started, _respondedAt) : null,
            BytesReceived = BytesReceived,
            BytesSent = bytesSent,
            UnreportedBytes = _reported.Advance(new ByteCounts(BytesReceived, bytesSent)),
            GrpcStatus = IsGrpc ? TrailingGrpcStatus ?? grpcStatus ?? GrpcStatus.OfAborted(flag) : null,
            IsPeerFlag = flag != Flag,
            Cluster = Cluster,
            Called = Called,
            Endpoint = endpoint,
            HasResponse = _hasResponse,
            IsRetried = endpoint is not null && Attempts.HasRetried,
            IsOverdue = IsOverdue,
        };
        Trace?.End(ended, ended.Endpoint is null ? 0 : Attempts.Retries);
        services.Reporter.Record(ended);
        (BeforeSend, OnStatus) = (null, null);
        connection.Requests.Leave(this);
    }

    /// <summary>A unary gRPC call looks the same, but its response begins only when it is about to end.</summary>
    private bool MayBeStream() => IsGrpc || Header("Accept").ToString().Contains("text/event-stream", StringComparison.OrdinalIgnoreCase);
}
