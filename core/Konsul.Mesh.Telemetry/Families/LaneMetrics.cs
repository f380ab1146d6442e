using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_lane_requests_total</c>.</summary>
public sealed class LaneMetrics
{
    private readonly CounterFamily _requests;

    internal LaneMetrics(MetricRegistry registry) => _requests = registry.Counter(
        "konsul.proxy.lane.requests", "{request}", "HTTP requests by the lane in which they ended: fast, direct, pipeline, reject.", "lane");

    /// <param name="lane">Its name in lower case.</param>
    public CounterSeries Requests(string lane) => _requests.With(lane);
}
