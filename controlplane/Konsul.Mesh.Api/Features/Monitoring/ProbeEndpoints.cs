using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Api.Features.Monitoring;

/// <summary>Health probes and Prometheus metrics. No token is required.</summary>
public sealed class ProbeEndpoints(MetricRegistry registry, Readiness readiness, Drain drain, Func<bool> hasLeader) : IEndpoints
{
    private readonly MetricsHandler _metrics = new(registry);
    private readonly ReadinessHandler _ready = new(readiness, () => drain.IsDraining);
    private readonly ReadinessHandler _leaderless = Leaderless();

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/metrics") { ServesWhileStarting = true }.Get(RouteRule.Anonymous, c => _metrics.HandleAsync(c.Http)),
        new ApiRoute("/health") { ServesWhileStarting = true }.Get(RouteRule.Anonymous, ReadyAsync),
        new ApiRoute("/health/ready") { ServesWhileStarting = true }.Get(RouteRule.Anonymous, ReadyAsync),
        new ApiRoute("/health/live") { ServesWhileStarting = true }.Get(RouteRule.Anonymous, static c => c.TextAsync(200, "alive\n")),

        // Only this probe needs a leader. If the kubelet's did, quorum loss would empty the Service and end DNS and stale reads too.
        new ApiRoute("/ready") { ServesWhileStarting = true }
            .Get(RouteRule.Anonymous, c => hasLeader() ? ReadyAsync(c) : _leaderless.HandleAsync(c.Http)),
    ];

    private static ReadinessHandler Leaderless()
    {
        var unmet = new Readiness();
        unmet.Add("leader", "no cluster leader");
        return new ReadinessHandler(unmet);
    }

    private Task ReadyAsync(ApiContext context) => _ready.HandleAsync(context.Http);
}
