using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Http.Protection;

internal sealed class ProtectionMetrics(MetricRegistry registry)
{
    private readonly CounterFamily _exceeded = registry.Counter(
        "konsul.http.limit.exceeded", "{request}",
            "API requests and connections that exceeded a limit.", "limit", "refused");

    public void Exceeded(string limit, bool refused = true) => _exceeded.With(limit, refused ? "true" : "false").Inc();
}
