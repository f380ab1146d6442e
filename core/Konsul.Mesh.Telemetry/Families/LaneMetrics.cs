using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_lane_requests_total</c> and <c>konsul_proxy_fast_path_fallbacks_total</c>.</summary>
public sealed class LaneMetrics
{
    private readonly CounterFamily _requests;
    private readonly CounterFamily _fallbacks;

    internal LaneMetrics(MetricRegistry registry)
    {
        _requests = registry.Counter(
            "konsul.proxy.lane.requests", "{request}", "HTTP requests by forwarding path: fast, pipeline, reject.", "lane");
        _fallbacks = registry.Counter(
            "konsul.proxy.fast_path.fallbacks", "{request}", "HTTP requests that the fast path did not take, by reason.", "reason");
    }

    /// <param name="lane">Its name in lower case.</param>
    public Counter.Child Requests(string lane) => _requests.With(lane);

    /// <param name="reason">Its name in snake case.</param>
    public Counter.Child Fallbacks(string reason) => _fallbacks.With(reason);
}
