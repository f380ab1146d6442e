using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Http.Protection;

internal sealed class ProtectionMetrics(MetricRegistry registry)
{
    private readonly CounterFamily _exceeded = registry.Counter(
        "konsul.http.limit.exceeded", "{request}",
            "Requests and connections that exceeded an HTTP API limit, by limit and whether they were rejected.", "limit", "refused");

    public void Exceeded(string limit, bool refused = true) => _exceeded.With(limit, refused ? "true" : "false").Increment();
}
