using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Threading.Channels;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Clusters;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

/// <summary>A sidecar pair whose client and app the test plays. It records what both receive, matched by an x-id header.</summary>
internal sealed class LaneRun : IAsyncDisposable
{
    public const string Ok = "200 OK | content-length: #";

    private const string LogFormat =
        "%REQ(x-id)% %BYTES_RECEIVED% %BYTES_SENT% %REQ(:METHOD)% %REQ(:SCHEME)% %REQ(:AUTHORITY)% %REQ(:PATH)% %PROTOCOL% %RESPONSE_CODE% "
        + "%UPSTREAM_CLUSTER% %DOWNSTREAM_PEER_URI_SAN% %REQUESTED_SERVER_NAME% %REQ(x-edit)% %REQ(x_a)% %REQ(x-forwarded-for)% "
        + "%REQ(content-type)% %RESP(x-edit)% %RESP(content-type)% %RESPONSE_FLAGS%";

    private static readonly string[] RequestCounters =
        ["konsul_mesh_requests_total", "konsul_mesh_request_body", "konsul_mesh_response_body"];

    private static readonly string[] PolicyCounters =
    [
        "konsul_proxy_authz", "konsul_proxy_tokens", "konsul_proxy_ratelimit_requests", "konsul_proxy_retries",
        "konsul_proxy_upstream_overflows", "konsul_proxy_upstream_ejections",
    ];

    private static readonly string Numbers = string.Join(',', Enumerable.Range(0, 200_000));

    private readonly LaneSetup _setup;
    private readonly TemporaryFolder _logs = new();
    private readonly List<Request> _requests = [];
    private readonly ConcurrentBag<TestConnection> _connections = [];
    private readonly ConcurrentDictionary<string, Channel<Exchange>> _arrivals = [];
    private KmuxPeer? _peer;
    private TestConnection? _client;
    private (int Port, string? ServerName) _target;
    private (long Web, long Api) _allowedFallbacks;

    private LaneRun(LaneSetup setup, Lane source, Lane destination) => (_setup, Source, Destination) = (setup, source, destination);

    public Lane Source { get; }

    public Lane Destination { get; }

    public LanePair Pair { get; private set; } = null!;

    public ManualTimeProvider WebTime { get; } = new(TimeProvider.System.GetUtcNow());

    public ManualTimeProvider ApiTime { get; } = new(TimeProvider.System.GetUtcNow());

    /// <summary>A body in which a lost, repeated or misplaced part shows.</summary>
    public static string Body(int length) => Numbers[..length];

    /// <summary>One request has gone through the pair, so its link is open.</summary>
    public static async Task<LaneRun> StartAsync(CertFactory certs, LaneSetup setup, Lane source, Lane destination)
    {
        var run = new LaneRun(setup, source, destination);
        await run.StartAsync(certs);
        return run;
    }

    /// <summary>
    /// One fallback depends on timing, so it is tolerated: a request that arrives while another thread is finishing the previous one is
    /// taken for pipelined.
    /// </summary>
    /// <returns>Null unless more requests than allowed finished on the general path.</returns>
    public static string? UnexpectedFallbacks(Sidecar sidecar, long allowed)
    {
        var general = sidecar.RequestsIn(Lane.Pipeline);
        var reasons = sidecar.MetricLines("konsul_proxy_fast_path_fallbacks_total").FindAll(l => l[^2..] != " 0");
        var excess = general - allowed - Math.Min(Count("pipelined"), sidecar.RequestsIn(Lane.Fast));
        return excess > 0 ? $"{excess} too many left the fast path of {sidecar.Service}: {string.Join(", ", reasons)}" : null;

        int Count(string reason) => reasons.Where(l => l.Contains(reason)).Sum(l => int.Parse(l.Split(' ')[^1]));
    }

    /// <summary>Later requests use a new connection, to another port if given, and over TLS if there is a server name.</summary>
    public void Reconnect(int? port = null, string? serverName = null) =>
        (_client, _target) = (null, port is null ? _target : (port.Value, serverName));

    /// <summary>Permits one more request to finish on the general path.</summary>
    public void AllowFallback(bool inSource = true, bool inDestination = true) =>
        _allowedFallbacks = (_allowedFallbacks.Web + (inSource ? 1 : 0), _allowedFallbacks.Api + (inDestination ? 1 : 0));

    /// <summary>Sends a whole request.</summary>
    public Task<Exchange> SendAsync(string head, string body = "", string trailers = "") =>
        OpenAsync(head, (client, text) => client.Send(text, body, trailers));

    /// <summary>Sends a request whose body goes on.</summary>
    public Task<Exchange> BeginAsync(string head, string data = "") => OpenAsync(head, (client, text) => client.Begin(text, data));

    /// <summary>Lets <paramref name="send"/> send the head, to which a host and the x-id were added.</summary>
    public async Task<Exchange> OpenAsync(string head, Action<Exchange, string> send)
    {
        var client = (_client = _client is { IsReusable: true } ? _client : await ConnectAsync()).Open();
        _requests.Add(new Request(head, client, $"{_requests.Count:d5}", []));
        send(client, $"{head}{(head.Contains("| host:") ? "" : " | host: x")} | x-id: {_requests[^1].Id}");
        return client;
    }

    /// <summary>The app's end of the request's next attempt.</summary>
    public async Task<Exchange> AcceptAsync(Exchange client) =>
        await TryAcceptAsync(client) ?? throw new InvalidOperationException($"The request did not reach the app: {client}");

    /// <returns>Null if the client got a response instead.</returns>
    public async Task<Exchange?> TryAcceptAsync(Exchange client)
    {
        var request = _requests.FindLast(r => r.Client == client)!;
        var arrivals = ArrivalsOf(request.Id).Reader;
        await await Task.WhenAny(arrivals.WaitToReadAsync().AsTask(), client.EndAsync());
        if (arrivals.TryRead(out var app))
        {
            request.Attempts.Add(app);
        }

        return app;
    }

    /// <summary>A request and a response whose bodies must arrive intact.</summary>
    public async Task<(Exchange Client, Exchange App)> ForwardAsync(
        string request, string body = "", string trailers = "", string response = Ok,
        string responseBody = "ok", string responseTrailers = "")
    {
        var client = await SendAsync(request, body, trailers);
        var app = await AcceptAsync(client);
        await app.CompleteAsync(body);
        app.Send(response, responseBody, responseTrailers);
        await client.CompleteAsync(responseBody);
        return (client, app);
    }

    /// <summary>A request that a sidecar may reject. The app responds with 200.</summary>
    /// <returns>The status; 0 if there is no response.</returns>
    public async Task<int> StatusAsync(string request, string body = "")
    {
        var client = await SendAsync(request, body);
        if (await TryAcceptAsync(client) is { } app)
        {
            await app.CompleteAsync(body);
            app.Send(Ok, "ok");
        }

        await client.EndAsync();
        return client.Head?.Status ?? 0;
    }

    /// <summary>Waits until every exchange has ended.</summary>
    /// <returns>For each request, what the client and the app received.</returns>
    public async Task<List<string>> TranscriptAsync()
    {
        await Task.WhenAll(_requests.SelectMany(r => r.Attempts.Append(r.Client)).Select(e => e.EndAsync()));
        Assert.Empty(_arrivals.Values.Select(a => a.Reader.TryPeek(out var app) ? $"Unexpected at the app: {app}" : null).OfType<string>());
        return _requests.ConvertAll(r => _setup.Mask(TerminatingGateway.MaskPort($"{r}", Pair.App.Port)));
    }

    /// <summary>Counters and access logs. Sidecars record a request shortly after it has ended.</summary>
    public List<string> Telemetry() =>
        [.. TelemetryOf(Pair.Web, !_setup.ClientAborts), .. TelemetryOf(Pair.Api, !_setup.ClientAborts && !_setup.SourceAborts)];

    public string[] LogOf(Sidecar sidecar) => File.ReadAllLines(_logs.File(sidecar.Service));

    /// <returns>Null once the forwarded requests are logged and hold no circuit breaker slot or endpoint any more.</returns>
    public string? Unsettled()
    {
        var cluster = Pair.Web.Engine.Describe().Clusters.Single(c => c.Name == LanePair.Cluster);
        var forwarded = _requests.Count(r => r.Attempts.Count > 0);
        return cluster is not { Requests: 0, Waiting: 0 } || cluster.Endpoints.Any(e => e.Pending != 0)
            ? $"{cluster} {cluster.Endpoints[0]}"
            : LogOf(Pair.Web).Length < forwarded ? "the source has not logged every request"
            : LogOf(Pair.Api).Length < (_setup.PlaysPeer ? 0 : forwarded) ? "the destination has not logged every request"
            : null;
    }

    /// <summary>The sidecars in which more requests than permitted finished on the general path.</summary>
    public IEnumerable<string> UnexpectedFallbacks()
    {
        string?[] problems =
        [
            Source == Lane.Fast ? UnexpectedFallbacks(Pair.Web, _allowedFallbacks.Web) : null,
            Destination == Lane.Fast ? UnexpectedFallbacks(Pair.Api, _allowedFallbacks.Api) : null,
        ];
        return _setup.AllowsFallbacks ? [] : problems.OfType<string>();
    }

    /// <summary>Moves clocks forward. Another request follows, which gives the event loops a turn to run their due timers.</summary>
    public async Task PassAsync(TimeSpan time, params ManualTimeProvider[] clocks)
    {
        Array.ForEach(clocks, clock => clock.Advance(time));

        if (_setup.Client == 1)
        {
            Reconnect();
        }

        await ForwardAsync("GET /public");
    }

    public override string ToString() => $"{Source} to {Destination}";

    /// <summary>The most recent request, for error messages.</summary>
    public string Describe() => $"{this}: {_requests.LastOrDefault()}";

    public async ValueTask DisposeAsync()
    {
        _connections.ToList().ForEach(c => c.Close());
        await Pair.DisposeAsync();
        _peer?.Dispose();
        _logs.Dispose();
    }

    private async Task StartAsync(CertFactory certs)
    {
        var app = RawApp.Start(c => ServeAsync(c.Stream, _setup.App));
        _peer = _setup.PlaysPeer ? new KmuxPeer(certs, stream => ServeAsync(stream, 1)) : null;
        var api = await StartAsync("api", Destination, ApiTime);
        var web = await StartAsync("web", Source, WebTime);
        Pair = new LanePair(app, api, web, await web.AddUpstreamAsync("api", _setup.Protocol, ("a", _peer?.Port ?? api.InboundPort)));

        // Limits that are never reached, so that slots and tokens are taken and counted.
        await Pair.ChangeClusterAsync(c => c with { Limits = new CircuitLimits { MaxConcurrentRequests = 1000 } });
        await Pair.LimitAsync(new RateLimitRule { Name = "all", Limit = int.MaxValue, Window = TimeSpan.FromDays(1), Mode = "local" });
        Reconnect(_setup.IsIngress ? await web.AddIngressAsync(usesTls: true) : Pair.Port, _setup.IsIngress ? "x" : null);
        await ForwardAsync("GET /first");
        await web.EndedAsync(1);
        await api.EndedAsync(_setup.PlaysPeer ? 0 : 1);
        _allowedFallbacks = (web.RequestsIn(Lane.Pipeline), api.RequestsIn(Lane.Pipeline));
        Reconnect();

        async Task<Sidecar> StartAsync(string service, Lane lane, TimeProvider time)
        {
            // After a fallback, a connection sends a request through Kestrel at a fraction of this interval.
            var options = _setup.Options(LanePair.Options(lane) with { ClientKeepAlive = TimeSpan.FromDays(1) });
            var clock = _setup.UsesRealTime ? null : time;
            var sidecar = _setup.IsTerminating && service == "api"
                ? await TerminatingGateway.StartAsync(certs, app.Port, _setup.Protocol, options, clock)
                : await Sidecar.ForAppAsync(certs, service, app.Port, _setup.Protocol, options, clock);
            await File.WriteAllTextAsync(_logs.File(service), "");
            var logs = new AccessLogsConfig { Enabled = true, Type = "file", Path = _logs.File(service), TextFormat = LogFormat };
            await sidecar.MustApplyAsync(s => s.Gateway is null
                ? s with { Inbound = s.Inbound! with { AccessLogs = logs } }
                : s with { Gateway = s.Gateway with { AccessLogs = logs } });
            return sidecar;
        }
    }

    private Task ServeAsync(Stream stream, int version) =>
        Connection(stream, version, app => ArrivalsOf(app.Head!["x-id"] ?? "").Writer.TryWrite(app)).RunAsync();

    private async Task<TestConnection> ConnectAsync()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, _target.Port);
        Stream stream = new NetworkStream(socket, ownsSocket: true);
        if (_target.ServerName is { } name)
        {
            var tls = new SslStream(stream, leaveInnerStreamOpen: false, (_, _, _, _) => true);
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = name,
                ApplicationProtocols = _setup.Client == 2 ? [SslApplicationProtocol.Http2] : null,
            });
            stream = tls;
        }

        var connection = Connection(stream, _setup.Client, accept: null);
        _ = connection.RunAsync();
        return connection;
    }

    private TestConnection Connection(Stream stream, int version, Action<Exchange>? accept)
    {
        TestConnection connection = version == 2 ? new Http2TestConnection(stream, accept) : new Http1TestConnection(stream, accept);
        _connections.Add(connection);
        return connection;
    }

    private Channel<Exchange> ArrivalsOf(string id) => _arrivals.GetOrAdd(id, _ => Channel.CreateUnbounded<Exchange>());

    private IEnumerable<string> TelemetryOf(Sidecar sidecar, bool includesOutcomes)
    {
        string[] names = includesOutcomes ? [.. PolicyCounters, .. RequestCounters] : PolicyCounters;
        var (uploads, downloads) = (_requests.TrueForAll(r => r.IsUploaded), _requests.TrueForAll(r => r.IsDownloaded));
        var counters = sidecar.MetricLines("konsul_")
            .Where(l => l[^2..] != " 0" && names.Any(n => l.StartsWith(n, StringComparison.Ordinal)))
            .Where(l => l.Contains("_count{") || (l.Contains("_request_body") ? uploads : !l.Contains("_response_body") || downloads));
        var log = LogOf(sidecar).Select(l => includesOutcomes ? WithoutPartialSizes(l) : l.Split(' ')[0]).Order(StringComparer.Ordinal);
        return counters.Concat(log).Select(l => $"{sidecar.Service}: {l}");
    }

    /// <summary>How much of a body a sidecar has read depends on timing, unless all of it arrived.</summary>
    private string WithoutPartialSizes(string logLine)
    {
        var fields = logLine.Split(' ');
        var request = _requests.Find(r => r.Id == fields[0]);
        fields[1] = request is { IsUploaded: false } ? "?" : fields[1];
        fields[2] = request is { IsDownloaded: false } ? "?" : fields[2];
        return string.Join(' ', fields);
    }

    private sealed record Request(string Head, Exchange Client, string Id, List<Exchange> Attempts)
    {
        public bool IsUploaded => Attempts.Count > 0 && Attempts.TrueForAll(a => a.Trailers is not null);

        public bool IsDownloaded => Client.Trailers is not null;

        public override string ToString() =>
            $"{Id} {Head[..Math.Min(Head.Length, 200)]}{string.Concat(Attempts.Select(a => $"\n    app: {a}"))}\n    client: {Client}";
    }
}
