using System.Globalization;
using System.Net;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.AppClient;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Authorization.Tokens;
using Konsul.Mesh.Proxy.Core.FastLane;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Http;

/// <summary>
/// One request while it runs; reused for the following ones of its connection (HTTP/1.1) or stream slot (HTTP/2). It is the forwarder's
/// transformer itself, so that nothing has to be looked up or allocated to get from the forwarder back to here.
/// </summary>
internal sealed class RequestContext : HttpTransformer, IRunningRequest, IRequestView
{
    private readonly HttpForwarding _forwarding;
    private readonly TokenProviders _providers;
    private readonly IHttpRequestLifetimeFeature _lifetime;
    private readonly int _certificateHops;
    private readonly StreamConnection? _carrier;
    private AppExchange? _exchange;

    public RequestContext(HttpForwarding forwarding, EngineContext engine, IFeatureCollection features)
    {
        _forwarding = forwarding;
        _providers = engine.Tokens;
        _certificateHops = engine.Options.CertificateHops;
        Body = new HeldBody(engine.Options.MaxHeldBodyBytes);
        Connection = features.Get<ConnectionState>() ?? throw new InvalidOperationException("A connection came in without its state.");
        _lifetime = features.GetRequiredFeature<IHttpRequestLifetimeFeature>();
        _carrier = features.Get<StreamConnection>();
        Http = new DefaultHttpContext(features);
        Attempts = new RequestAttempts(engine, this);
    }

    public ConnectionState Connection { get; }

    int IRunningRequest.Place { get; set; }

    public DefaultHttpContext Http { get; }

    /// <summary>What the proxy itself has to say about the answer; none when the answer is the upstream's.</summary>
    public ResponseFlag Flag { get; set; }

    /// <summary>When the request came, timestamp.</summary>
    public long Started { get; private set; }

    /// <summary>When the head of the upstream's answer came, timestamp; 0 before.</summary>
    public long Answered { get; private set; }

    /// <summary>Whether the upstream's answer came to its end, body and trailers.</summary>
    public bool IsAnswered { get; private set; }

    /// <summary>Set on the inbound side: what the app is told about the peer.</summary>
    public string? ClientCertificateHeader { get; set; }

    /// <summary>The normal form, which has taken the place of the raw target: what is routed, judged and forwarded.</summary>
    public NormalTarget Target { get; private set; }

    /// <summary>What was read of the request's body, so that it can be read again.</summary>
    public HeldBody Body { get; }

    /// <summary>Set on the inbound side when its intention was asked about this request: what it has brought.</summary>
    public RequestTokens? Tokens { get; private set; }

    /// <summary>Used on the outbound side.</summary>
    public RequestAttempts Attempts { get; }

    /// <summary>Whether what goes to the app depends on tokens.</summary>
    public bool VerifiesTokens => _providers.ByName.Count > 0;

    /// <summary>Set on the inbound side when the request has gone a part of its way to the app already; the forwarder goes on from there.</summary>
    public AppExchange? Begun
    {
        get;
        set => (field, _exchange) = (value, value ?? _exchange);
    }

    /// <summary>Set on the outbound side once the request was routed.</summary>
    public ClusterState? Cluster { get; set; }

    /// <summary>What the fast lane has done about the request before it came here; null for nothing.</summary>
    public BegunRequest? Before { get; private set; }

    /// <summary>The one that it has taken so far.</summary>
    public Lane Lane { get; set; }

    public string Method => Http.Request.Method;

    public string Path => Target.Path;

    public string Protocol => Http.Request.Protocol;

    public string Scheme => Http.Request.Scheme;

    public IPAddress? Client => Http.Connection.RemoteIpAddress;

    public IEnumerable<KeyValuePair<string, StringValues>> Headers => Http.Request.Headers;

    public StringValues Header(string name) => Http.Request.Headers[name];

    public StringValues AnswerHeader(string name) => Http.Response.Headers[name];

    public string? QueryValue(string name) => QueryText.First(Http.Request.QueryString.Value, name);

    public void Enter(IFeatureCollection features)
    {
        Http.Initialize(features);
        Lane = Lane.Reject;
        Answered = 0;
        IsAnswered = false;
        Cluster = null;
        Tokens = null;
        Attempts.Begun = Before = (_carrier?.Taker as RequestLane)?.TakeBegun();
        Flag = Before?.Flag ?? ResponseFlag.None;
        Begun = Before?.Exchange;
        Started = Before?.Started ?? _forwarding.Timestamp();
        HeaderRules.Clean(Http.Request.Headers, _certificateHops);
        var normal = Connection.Listener.Model.Normal;
        var request = features.GetRequiredFeature<IHttpRequestFeature>();
        _carrier?.BeginRequest(HeaderRules.IsLast(request) ? HttpEngine.HalfCloseGrace : TimeSpan.Zero);
        Target = HeaderRules.Ambiguity(request) is { } ambiguity ? NormalTarget.Refused(ambiguity)
            : normal.TryClean(request.Headers) ? normal.Apply(request.RawTarget)
            : NormalTarget.Refused("a header name must not hold '_'");
        request.RawTarget = Target.Text;
        Body.Begin(Http);
        Connection.Requests.Enter(this);
        Connection.Arrival.Dispose();
    }

    public void Leave()
    {
        Connection.Requests.Leave(this);

        // Should the forwarder not have come to it, the connection would never be free; else this does nothing.
        _exchange?.AnswerEnded(whole: false);
        _exchange = null;
        Connection.RequestEnded(isGivenUp: !IsAnswered && Http.RequestAborted.IsCancellationRequested);
        Attempts.Begun?.Release();
        Attempts.Begun = Before = null;
        if (Body.IsReceived)
        {
            _carrier?.ExpectRequest();
        }

        Body.End();
        Http.Uninitialize();
        _carrier?.EndRequest();
    }

    /// <summary>Asked once by who forwards it.</summary>
    public bool IsLetInBy(RequestPermissions permissions) => RequestJudge.Allows(permissions, this, Tokens = NewTokens());

    /// <summary>May be asked by anybody while it runs: nothing that it looks at changes any more.</summary>
    bool IRunningRequest.IsAllowedBy(RequestPermissions permissions) => RequestJudge.Allows(permissions, this, NewTokens());

    private RequestTokens NewTokens() => new(_providers, Http.Request, Target.Text);

    void IRunningRequest.Abort()
    {
        Flag = ResponseFlag.INT;
        _lifetime.Abort();
    }

    /// <summary>Makes request and answer what they were before an attempt of whose answer the client has seen nothing.</summary>
    public void Reset()
    {
        Body.Rewind();
        Clear();
    }

    /// <summary>Makes the answer empty again, for another one.</summary>
    public void Clear()
    {
        Http.Response.Clear();
        Http.Features.Set<IForwarderErrorFeature>(null);
        Answered = 0;
        IsAnswered = false;
    }

    /// <summary>The head of a whole answer is here.</summary>
    /// <returns>False when it is not simply passed on.</returns>
    public bool TryBeginAnswer(ResponseHead head)
    {
        var now = _forwarding.Timestamp();
        if (Cluster is not null && !Attempts.TakesGood(head, now))
        {
            return false;
        }

        Answered = now;
        Body.LetGo();
        SayWhetherToStay();
        return true;
    }

    public void EndAnswer() => IsAnswered = true;

    public override async ValueTask TransformRequestAsync(
        HttpContext httpContext, HttpRequestMessage proxyRequest, string destinationPrefix, CancellationToken cancellationToken)
    {
        await base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken).ConfigureAwait(false);
        proxyRequest.RequestUri = RequestTarget.Of(destinationPrefix, httpContext);
        if (httpContext.Request.Protocol == "HTTP/1.1" && HeaderRules.WantsTrailers(httpContext.Request.Headers))
        {
            // The forwarder says it for HTTP/2 clients only, since it has no trailers for the others.
            proxyRequest.Headers.TryAddWithoutValidation("TE", "trailers");
        }

        if (Cluster is not null && Attempts.Endpoint.Target is { Outside: { KeepHost: false } outside, Address: DnsEndPoint host })
        {
            // Who answers for many names outside does not know those of the mesh.
            var isUsual = host.Port == (outside.CaFile.Length > 0 ? 443 : 80);
            proxyRequest.Headers.Host = isUsual ? host.Host : string.Create(CultureInfo.InvariantCulture, $"{host.Host}:{host.Port}");
        }

        if (Begun is { } begun)
        {
            AppHandler.GoOn(proxyRequest, begun);
            Begun = null;
        }

        if (WholeMessage.IsNeeded(httpContext))
        {
            WholeMessage.Attach(httpContext, proxyRequest);
        }

        if (ClientCertificateHeader is not null)
        {
            HeaderRules.Set(proxyRequest.Headers, HeaderRules.ForwardedClientCertificate, ClientCertificateHeader);
            RequestTokens.Apply(_providers, Tokens, proxyRequest.Headers);
        }
    }

    public override async ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext, HttpResponseMessage? proxyResponse, CancellationToken cancellationToken)
    {
        if (proxyResponse is null)
        {
            return await base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken).ConfigureAwait(false);
        }

        Answered = _forwarding.Timestamp();
        if (Cluster is not null && Attempts.Endpoint.Target.Outside is not null)
        {
            // What a sidecar says of a request decides whether it is sent again; nobody else may say it.
            proxyResponse.Headers.Remove(ErrorAnswer.FlagsHeader);
        }

        if (Cluster is not null && !Attempts.Takes(proxyResponse, Answered))
        {
            return false;
        }

        Body.LetGo();
        var goesOn = await base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken).ConfigureAwait(false);
        if (Cluster is null)
        {
            // What a sidecar says of a request decides whether it is sent again; an app must not say it.
            httpContext.Response.Headers.Remove(ErrorAnswer.FlagsHeader);
        }

        SayWhetherToStay();

        if (TrailedContent.Suits(httpContext, proxyResponse))
        {
            proxyResponse.Content = new TrailedContent(proxyResponse, proxyResponse.Content);
            httpContext.Response.Headers.TransferEncoding = "chunked";
        }

        if (EarlyHeadContent.Suits(proxyResponse))
        {
            proxyResponse.Content = new EarlyHeadContent(proxyResponse.Content, httpContext.Response);
        }

        return goesOn;
    }

    private void SayWhetherToStay()
    {
        if (_forwarding.IsEnding && HttpProtocol.IsHttp11(Http.Request.Protocol) && Http.Response.StatusCode != StatusCodes.Status101SwitchingProtocols)
        {
            Http.Response.Headers.Connection = "close";
        }
    }

    public override ValueTask TransformResponseTrailersAsync(
        HttpContext httpContext, HttpResponseMessage proxyResponse, CancellationToken cancellationToken)
    {
        // The forwarder comes here only after it has copied the body.
        EndAnswer();
        return base.TransformResponseTrailersAsync(httpContext, proxyResponse, cancellationToken);
    }
}
