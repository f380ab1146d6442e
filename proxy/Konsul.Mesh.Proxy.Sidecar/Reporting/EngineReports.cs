using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

internal sealed class EngineReports(ProxyEngine engine) : ITapSource
{
    public ProxyStatus Status(string version, DateTimeOffset now) => ReportMapping.Status(engine, version, now);

    public RateLimitsReport DescribeRateLimits() => ReportMapping.ToWire(engine.RateLimits.Describe());

    public TrafficInterval Collect() => ReportMapping.ToWire(engine.CollectTraffic());

    public void CountOverdueCalls() => engine.CountOverdueCalls();

    public void UseTaps(IEnumerable<TapRequest> taps) => engine.Taps.Use(taps.Select(ReportMapping.ToFilter));

    public TapEvent? ReadTap() => engine.Taps.Records.TryRead(out var record) ? ReportMapping.ToWire(record) : null;

    public Task WaitForTapAsync(CancellationToken cancellation) => engine.Taps.Records.WaitToReadAsync(cancellation).AsTask();
}
