using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_lane_requests_total</c>.</summary>
public sealed class LaneMetrics
{
    private readonly CounterFamily _requests;

    internal LaneMetrics(MetricRegistry registry) => _requests = registry.Counter(
        "konsul.proxy.lane.requests", "{request}", "HTTP requests by forwarding path: fast, direct, pipeline, reject.", "lane");

    /// <param name="lane">Its name in lower case.</param>
    public Counter.Child Requests(string lane) => _requests.With(lane);
}
