using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>The settings of one engine that are independent of snapshots. The defaults suit a sidecar.</summary>
public sealed record ProxyEngineOptions
{
    /// <summary>
    /// The <see cref="AppContext"/> switch that makes Kestrel reject bare LF line endings, which other parsers treat as part of the line.
    /// Kestrel has no option for it, and it affects the whole process. So the host sets it, before it creates an engine.
    /// </summary>
    public const string RejectBareLineFeedsSwitch = "Microsoft.AspNetCore.Server.Kestrel.DisableHttp1LineFeedTerminators";

    /// <summary>Selects this proxy's subset of a large service. Unique per proxy and stable across restarts. Default empty.</summary>
    public string SubsetKey { get; init; } = "";

    /// <summary>Names this proxy in access logs and spans. Default empty.</summary>
    public string InstanceId { get; init; } = "";

    /// <summary>From accept to the end of an inbound handshake, queueing included. Default 10 s.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Excess handshakes queue until their timeout. Default 512.</summary>
    public int MaxConcurrentHandshakes { get; init; } = 512;

    /// <summary>Both the rate and the burst. Excess handshakes queue until their timeout. Default 500 per core.</summary>
    public int MaxHandshakesPerSecond { get; init; } = 500 * Environment.ProcessorCount;

    /// <summary>Epoll event loops; 0 uses the runtime's socket engine and thread pool. Default on Linux: one per core.</summary>
    public int EventLoops { get; init; } = Platform.IsLinux ? Environment.ProcessorCount : 0;

    /// <summary>Whether each event loop stays on one core. Default no.</summary>
    public bool PinEventLoops { get; init; }

    /// <summary>Open connections per listener; more are closed at once. Default 16384.</summary>
    public int MaxConnectionsPerListener { get; init; } = 16384;

    /// <summary>
    /// Private memory of the process, bytes, above which new connections are closed at once. Needs a <see cref="Collector"/> that
    /// measures it. Default unlimited.
    /// </summary>
    public long MaxMemoryBytes { get; init; } = long.MaxValue;

    /// <summary>Measures the process, and collects its garbage after a peak. By default the engine does neither.</summary>
    public Collector? Collector { get; init; }

    /// <summary>Lends all buffers, and admits requests and connections. Default: a new budget without a limit.</summary>
    public BufferBudget Buffers
    {
        get => Links.Limits.Buffers;
        init => Links = new MuxOptions(value) { TransportTime = TransportTime, MayPause = Links.MayPause };
    }

    /// <summary>
    /// The clock of the deadlines that wait for a peer over the wire: dials, handshakes, keepalives and probes. Policies run on the
    /// engine's own clock, which a test can thus move faster than a peer replies. Never compare timestamps of the two. Default: the
    /// system clock.
    /// </summary>
    public TimeProvider TransportTime
    {
        get => Links.TransportTime;
        init => Links = Links with { TransportTime = value };
    }

    /// <summary>Connections that wait in the kernel for accept. Default 4096.</summary>
    public int ListenBacklog { get; init; } = 4096;

    /// <summary>How long protocol detection waits for the client's first bytes before assuming TCP. Default 200 ms.</summary>
    public TimeSpan DetectionTimeout { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The connect timeout for the local app. Default 1 s.</summary>
    public TimeSpan LocalConnectTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The connect timeout for captured connections to destinations outside the mesh. Default 10 s.</summary>
    public TimeSpan PassthroughConnectTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time for a client to send its request head once it has begun. Default 15 s.</summary>
    public TimeSpan RequestHeadTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The idle timeout of a client's HTTP connection. Default 2 min.</summary>
    public TimeSpan ClientKeepAlive { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>A request with no activity in either direction for this long fails with 504. Default 5 min.</summary>
    public TimeSpan RequestIdleTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Replaces <see cref="RequestIdleTimeout"/> for tunnels, gRPC calls and event streams. Default infinite.</summary>
    public TimeSpan StreamIdleTimeout { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>
    /// How long an unused connection to the local app is kept; below the 5 s after which Node.js closes its side. Default 4 s.
    /// </summary>
    public TimeSpan LocalIdleTimeout { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>The requests that the local app works on at once, unless its service has a lower limit. Default none.</summary>
    public int? ConcurrencyLimit { get; init; }

    /// <summary>Unused HTTP/1.1 connections to the local app that are kept. Default 4096.</summary>
    public int MaxIdleLocalConnections { get; init; } = 4096;

    /// <summary>How long a body waits for the app's 100 (Continue) where the client asked for it. Default 1 s.</summary>
    public TimeSpan LocalContinueTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The size limit of the local app's response headers or trailers. Default 64 KiB.</summary>
    public int MaxResponseHeadBytes { get; init; } = 64 * 1024;

    /// <summary>How long an unused connection to a peer is kept. Default 90 s.</summary>
    public TimeSpan PeerIdleTimeout { get; init; } = TimeSpan.FromSeconds(90);

    /// <summary>Whether to use kmux/1 (docs/internals/kmux.md) with peers that support it, instead of HTTP/2. Default true.</summary>
    public bool UseKmux { get; init; } = true;

    /// <summary>The fastest data path that requests may take. Affects only performance. Default <see cref="Lane.Fast"/>.</summary>
    public Lane FastestLane { get; init; } = Lane.Fast;

    /// <summary>
    /// Connections per peer, each with its own lock and read loop. With kmux/1, any value above 1 means one connection per active event
    /// loop. Default 2.
    /// </summary>
    public int ConnectionsPerPeer { get; init; } = 2;

    /// <summary>Streams that a peer may open on one connection. Default 1000.</summary>
    public int MaxStreamsPerConnection { get; init; } = 1000;

    /// <summary>The total size limit of a request's headers. Default 64 KiB.</summary>
    public int MaxRequestHeadBytes { get; init; } = 64 * 1024;

    public int MaxRequestHeaderCount { get; init; } = 200;

    /// <summary>The size limit of an HTTP/1.1 request line, capped at the header limit. Default 16 KiB.</summary>
    public int MaxRequestLineBytes { get; init; } = 16 * 1024;

    /// <summary>How much of a request body is buffered for retries until the response starts. Default 64 KiB.</summary>
    public int RetryBufferBytes { get; init; } = 64 * 1024;

    /// <summary>
    /// Token bucket size for an HTTP/2 connection's canceled requests. Refills by 10% per second and by one per completed request. On a
    /// kmux link, the canceled streams per round trip. Default 1000.
    /// </summary>
    public int MaxCanceledRequests { get; init; } = 1000;

    /// <summary>
    /// Token bucket size for streams that an external HTTP/2 client resets within two seconds of opening them. Refills by 10% per second.
    /// Default: twice <see cref="MaxStreamsPerConnection"/>, so that a client can cancel all its streams.
    /// </summary>
    public int MaxEarlyResets
    {
        get => field > 0 ? field : (int)Math.Min(int.MaxValue, 2L * MaxStreamsPerConnection);
        init;
    }

    /// <summary>
    /// Token bucket size for an external HTTP/2 client's control and empty frames. Refills by 10% per second. Default 10000.
    /// </summary>
    public int MaxUselessFrames { get; init; } = 10_000;

    /// <summary>Endpoints that one request or connection may try, as long as nothing of it has been sent. Default 3.</summary>
    public int MaxAttempts { get; init; } = 3;

    /// <summary>
    /// The default timeout from the request headers to the end of the response, including retries. Default zero: no limit.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>The policy for routes without their own. By default, only unprocessed requests and safe methods are retried.</summary>
    public RetryPolicy Retry { get; init; } = RetryPolicy.Default;

    /// <summary>
    /// How long sent bytes may stay unacknowledged before the kernel drops the connection (TCP_USER_TIMEOUT). Default 20 s.
    /// </summary>
    public TimeSpan PeerAckTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>How long a terminating gateway reuses a connection before it reconnects and resolves DNS again. Default 1 min.</summary>
    public TimeSpan ExternalConnectionLifetime { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The PEM certificate for ingress TLS ports whose config entry names none. Empty, the default, uses the mesh certificate.
    /// </summary>
    public string CertificateFile { get; init; } = "";

    /// <summary>The private key of <see cref="CertificateFile"/>.</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>
    /// The number of trusted proxies in front that append to X-Forwarded-For. The client address is the one that the outermost saw. On a
    /// sidecar, this applies to its app's requests. Default 0: use the connection's remote address.
    /// </summary>
    public int TrustedHops { get; init; }

    /// <summary>
    /// The address ranges of the proxies whose X-Forwarded headers an ingress gateway believes. If set, no other address counts as a hop,
    /// and a <see cref="TrustedHops"/> of 0 means any number.
    /// </summary>
    public ImmutableArray<IPNetwork> TrustedProxies { get; init; } = [];

    /// <summary>The number of proxies in front whose X-Forwarded-Client-Cert elements are kept. Default 0.</summary>
    public int CertificateHops { get; init; }

    /// <summary>The load balancers whose connections to an ingress gateway start with the PROXY protocol. Default none.</summary>
    public ImmutableArray<IPNetwork> ProxyProtocolFrom { get; init; } = [];

    /// <summary>The destination port of a PROXY header at which the load balancer ends TLS. Default 0: none.</summary>
    public int ProxyProtocolHttpsPort { get; init; }

    /// <summary>The headers besides X-Forwarded-For for which an ingress gateway believes its trusted proxies.</summary>
    public ImmutableArray<string> TrustedHeaders { get; init; } = ["X-Forwarded-Proto"];

    /// <summary>Further headers about the client that an ingress gateway sends, such as X-Real-IP. Default none.</summary>
    public ImmutableArray<string> ClientHeaders { get; init; } = [];

    /// <summary>Whether an ingress gateway leaves its trusted proxies out of X-Forwarded-For. Default false.</summary>
    public bool ForwardsOnlyClient { get; init; }

    /// <summary>Whether an ingress gateway sends X-Forwarded-Host and X-Forwarded-Port. Default false.</summary>
    public bool ForwardsHost { get; init; }

    /// <summary>An ingress gateway's limit on request bodies, where a route sets none. Zero for no limit, the default.</summary>
    public long MaxRequestBytes { get; init; }

    /// <summary>Whether an ingress gateway compresses responses, where a route does not say. Default false.</summary>
    public bool CompressesResponses { get; init; }

    /// <summary>The directory in which an ACME client puts the challenges that an ingress gateway serves. Empty for none.</summary>
    public string AcmeWebroot { get; init; } = "";

    /// <summary>For an ingress gateway's basic authentication. The default, for the hosts that run no gateway, refuses all.</summary>
    public PasswordVerifier VerifyPassword { get; init; } = static (_, _) => false;

    /// <summary>The store for shared rate limits and sessions. Null for none, the default.</summary>
    public RedisOptions? Redis { get; init; }

    /// <summary>The idle timeout of ingress sessions; requires <see cref="Redis"/>. Zero, the default, disables sessions.</summary>
    public TimeSpan SessionLifetime { get; init; }

    /// <summary>The size limit of an ingress gateway's response cache. Zero for no cache, the default.</summary>
    public long ResponseCacheBytes { get; init; }

    /// <summary>Whether traffic is counted for <c>ProxyEngine.CollectTraffic</c> and can be tapped. Default true.</summary>
    public bool ReportTraffic { get; init; } = true;

    /// <summary>Whether traffic reports and taps may contain request paths and headers. Default true.</summary>
    public bool ReportPaths { get; init; } = true;

    /// <summary>Null for no tracing, the default.</summary>
    public TracingOptions? Tracing { get; init; }

    /// <summary>Required with <see cref="Tracing"/>.</summary>
    public SpanExporterFactory? StartSpanExporter { get; init; }

    public OptionSpelling Spelling { get; init; } = OptionSpelling.Flags;

    /// <summary>The source of all connections to the app's addresses of the same family; 0.0.0.0 lets the system choose.</summary>
    /// <remarks>With null, the default, HTTP comes from an address that does not look local, and the system chooses for the rest.</remarks>
    public IPAddress? AppSource { get; init; }

    /// <summary>Null, the default, lets everyone who can reach an outbound listener use it.</summary>
    public ILocalClientGuard? LocalClients { get; init; }

    /// <summary>False for an app that only calls others: the inbound listener's settings apply, but its port is not bound.</summary>
    public bool AcceptsPeers { get; init; } = true;

    /// <summary>Null, the default, for an app that listens on a socket.</summary>
    public IHostedApp? HostedApp
    {
        get;
        init
        {
            field = value;
            Links = Links with { MayPause = value is not null };
        }
    }

    /// <summary>
    /// Whether connections share OpenSSL contexts, which makes handshakes cheaper. It relies on internals of the runtime, so it is only for
    /// a program that ships its own. Default true.
    /// </summary>
    public bool SharesTlsContexts { get; init; } = true;

    public PeakEwmaOptions Balancing { get; init; } = new();

    /// <summary>The budgets that all kmux links share. They are derived from <see cref="Buffers"/>.</summary>
    internal MuxOptions Links { get; init; } = new(new BufferBudget());

    internal HostNetwork Network { get; init; } = new();

    internal HttpPoolOptions ToPoolOptions() => new()
    {
        MaxIdleConnections = MaxIdleLocalConnections,
        IdleTimeout = LocalIdleTimeout,
        ContinueTimeout = LocalContinueTimeout,
        MaxResponseHeadBytes = MaxResponseHeadBytes,
        Buffers = Buffers,
        TransportTime = TransportTime,
    };
}
