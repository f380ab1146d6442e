using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>Every metric of the mesh, in one place. A group registers its families when it is first asked for, so a program exposes only
/// what it has.</summary>
public sealed class MeshMetrics(MetricRegistry registry)
{
    private readonly Lazy<RequestMetrics> _requests = new(() => new RequestMetrics(registry));
    private readonly Lazy<TcpMetrics> _tcp = new(() => new TcpMetrics(registry));
    private readonly Lazy<UpstreamMetrics> _upstreams = new(() => new UpstreamMetrics(registry));
    private readonly Lazy<RetryMetrics> _retries = new(() => new RetryMetrics(registry));
    private readonly Lazy<MirrorMetrics> _mirrors = new(() => new MirrorMetrics(registry));
    private readonly Lazy<AuthorizationMetrics> _authorization = new(() => new AuthorizationMetrics(registry));
    private readonly Lazy<TokenMetrics> _tokens = new(() => new TokenMetrics(registry));
    private readonly Lazy<RateLimitMetrics> _rateLimits = new(() => new RateLimitMetrics(registry));
    private readonly Lazy<ConcurrencyMetrics> _concurrency = new(() => new ConcurrencyMetrics(registry));
    private readonly Lazy<RedisMetrics> _redis = new(() => new RedisMetrics(registry));
    private readonly Lazy<SessionMetrics> _sessions = new(() => new SessionMetrics(registry));
    private readonly Lazy<ResponseCacheMetrics> _responseCache = new(() => new ResponseCacheMetrics(registry));
    private readonly Lazy<BoundMetrics> _bounds = new(() => new BoundMetrics(registry));
    private readonly Lazy<BufferMetrics> _buffers = new(() => new BufferMetrics(registry));
    private readonly Lazy<LaneMetrics> _lanes = new(() => new LaneMetrics(registry));
    private readonly Lazy<TraceMetrics> _traces = new(() => new TraceMetrics(registry));
    private readonly Lazy<SnapshotMetrics> _snapshot = new(() => new SnapshotMetrics(registry));
    private readonly Lazy<CaMetrics> _ca = new(() => new CaMetrics(registry));
    private readonly Lazy<LogMetrics> _log = new(() => new LogMetrics(registry));
    private readonly Lazy<DnsMetrics> _dns = new(() => new DnsMetrics(registry));
    private readonly Lazy<DatacenterMetrics> _datacenters = new(() => new DatacenterMetrics(registry));

    public MetricRegistry Registry => registry;

    public RequestMetrics Requests => _requests.Value;

    public TcpMetrics Tcp => _tcp.Value;

    public UpstreamMetrics Upstreams => _upstreams.Value;

    public RetryMetrics Retries => _retries.Value;

    public MirrorMetrics Mirrors => _mirrors.Value;

    public AuthorizationMetrics Authorization => _authorization.Value;

    public TokenMetrics Tokens => _tokens.Value;

    public RateLimitMetrics RateLimits => _rateLimits.Value;

    public ConcurrencyMetrics Concurrency => _concurrency.Value;

    public RedisMetrics Redis => _redis.Value;

    public SessionMetrics Sessions => _sessions.Value;

    public ResponseCacheMetrics ResponseCache => _responseCache.Value;

    public BoundMetrics Bounds => _bounds.Value;

    public BufferMetrics Buffers => _buffers.Value;

    public LaneMetrics Lanes => _lanes.Value;

    public TraceMetrics Traces => _traces.Value;

    public SnapshotMetrics Snapshot => _snapshot.Value;

    public CaMetrics Ca => _ca.Value;

    public LogMetrics Log => _log.Value;

    public DnsMetrics Dns => _dns.Value;

    public DatacenterMetrics Datacenters => _datacenters.Value;
}
