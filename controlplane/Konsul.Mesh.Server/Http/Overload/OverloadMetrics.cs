using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Server.Http.Overload;

internal sealed class OverloadMetrics(MetricRegistry registry)
{
    private readonly CounterFamily _shed = registry.Counter(
        "konsul.overload.shed", "{operation}",
        "TLS handshakes, reads and discovery streams that a server short of CPU delayed by over 100 ms, or refused.", "work", "refused");

    public void Shed(ShedWork work, bool isRefused) => _shed.With(LabelOf(work), isRefused ? "true" : "false").Inc();

    private static string LabelOf(ShedWork work) => work switch
    {
        ShedWork.Handshake => "handshake",
        ShedWork.Read => "read",
        _ => "stream",
    };
}
