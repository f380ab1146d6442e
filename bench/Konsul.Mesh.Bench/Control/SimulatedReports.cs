using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Bench.Control;

/// <summary>Reports the same traffic in every interval, and no tapped requests.</summary>
internal sealed class SimulatedReports(IReadOnlyList<EdgeReport> edges) : ITapSource
{
    public ProxyStatus Status(string version, DateTimeOffset now) =>
        new() { Version = version, SentAtMs = now.ToUnixTimeMilliseconds(), CertificateExpiryMs = now.AddDays(1).ToUnixTimeMilliseconds() };

    public TrafficInterval Collect() => new() { Edges = { edges } };

    public void UseTaps(IEnumerable<TapRequest> taps)
    {
    }

    public TapEvent? ReadTap() => null;

    public Task WaitForTapAsync(CancellationToken cancellation) => new TaskCompletionSource().Task.WaitAsync(cancellation);
}
