using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Features.Fleet;

internal sealed class FleetMetrics(MetricRegistry registry)
{
    private readonly CounterFamily _refused = registry.Counter(
        "konsul.discovery.streams.refused", "{stream}", "Discovery streams refused with a retry delay, because too many opened at once.");

    private readonly CounterFamily _shed = registry.Counter(
        "konsul.discovery.streams.shed", "{stream}", "Proxies asked to move, because this server has more than its share of streams.");

    public void Refused() => _refused.With().Inc();

    public void Shed() => _shed.With().Inc();
}
