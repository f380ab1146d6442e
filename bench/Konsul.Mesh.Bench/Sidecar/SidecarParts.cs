using Konsul.Mesh.Bench.Everyday;
using Konsul.Mesh.Bench.Overload;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Relay;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.SlowReaders;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>The sidecar benchmarks.</summary>
internal static class SidecarParts
{
    private static readonly string[] OneLink = ["--event-loops", "1"];

    public static readonly IReadOnlyList<Part> All =
    [
        new("latency", ["nginx", "openssl", "wrk"], (run, cancel) => PairFigures.RunAsync(run, LatencyFigures.RunAsync, cancel)),
        new("stream", ["nginx", "openssl", "curl"], (run, cancel) => PairFigures.RunAsync(run, StreamFigures.RunAsync, cancel)),
        new("fairness", ["nginx", "openssl", "curl", "wrk"], (run, cancel) => PairFigures.RunAsync(run, FairnessFigures.RunAsync, cancel, arguments: OneLink)),
        new("stalled", ["nginx"], StalledFigures.RunAsync),
        .. BudgetFigures.Parts,
        new("long-link", [], LongLinkFigures.RunAsync) { OwnLimits = LimitsNote.InCgroup },
        new("footprint", ["nginx", "openssl", "wrk"], (run, cancel) => PairFigures.RunAsync(run, MemoryFigures.RunAsync, cancel))
        {
            OwnLimits = LimitsNote.Unlimited,
        },
        new("idle-memory", ["nginx", "openssl"], (run, cancel) => PairFigures.RunAsync(run, MemoryFigures.IdleAsync, cancel)),
        new("idle-cpu", ["nginx"], WakeupFigures.RunAsync) { OwnLimits = "the limit that each row names" },
        new("tcp", ["nginx", "openssl", "curl", "wrk"], (run, cancel) => PairFigures.RunAsync(run, TcpFigures.RunAsync, cancel, isTcp: true)),
        new("storm", ["nginx", "openssl"], (run, cancel) => PairFigures.RunAsync(run, StormFigures.RunAsync, cancel)),
        new("handshakes", ["haproxy"], HandshakeFigures.RunAsync),
        new("telemetry", ["nginx", "openssl", "wrk"], TelemetryFigures.CpuAsync),
        new("paths", ["nginx", "openssl", "wrk"], (run, cancel) => PairFigures.RunAsync(run, TelemetryFigures.MemoryAsync, cancel)),
        new("faults", [], FaultFigures.RunAsync),
        new("restarts", [], RestartFigures.RunAsync),
        new("attacks", ["python3", "chrt"], AttackFigures.RunAsync),
        .. NeighborFigures.Parts,
        new("burst", ["nginx", "openssl", "haproxy"], (run, cancel) => PairFigures.RunAsync(run, BurstFigures.RunAsync, cancel)),
        new("idle", ["nginx", "openssl"], (run, cancel) => PairFigures.RunAsync(run, IdleFigures.RunAsync, cancel))
        {
            OwnLimits = LimitsNote.Unlimited,
        },
        new("limits", ["redis-server", "redis-cli"], LimitFigures.RunAsync),
        new("leases", ["redis-server", "redis-cli"], LeaseFigures.RunAsync),
        new("redis", ["redis-server", "redis-cli"], RedisFigures.RunAsync),
        new("endpoints", [], EndpointFigures.RunAsync) { OwnLimits = LimitsNote.Unlimited },
        new("upstreams", [], UpstreamFigures.RunAsync) { OwnLimits = LimitsNote.Unlimited },
        new("regex-routes", ["nginx", "wrk"], RegexRouteFigures.RunAsync),
        .. BalancerFigures.Parts,
        .. FloodFigures.Parts,
        new("queue-cpu", ["nginx", "openssl", "wrk"], QueueCostFigures.RunAsync),
        new("websockets", [], WebSocketFigures.RunAsync),
        new("route-settings", ["nginx", "wrk"], RouteSettingFigures.RunAsync),
        new("gzip", ["nginx", "wrk"], GzipFigures.RunAsync),
        new("jwt-users", ["nginx", "wrk"], JwtUserFigures.RunAsync),
        new("quotas", ["nginx", "redis-server"], QuotaFigures.RunAsync),
    ];
}
