using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Tests.LoadBalancing;

public sealed class EndpointLoadTests
{
    /// <summary>Only probes leave the fast path. A burst behind a slow response once put every connection into Kestrel.</summary>
    [Fact]
    public void IsProbeDue_OfASilentEndpoint_IsTrueForExactlyTheRequestsThatProbe()
    {
        var load = new EndpointLoad(new PeakEwmaOptions(), frequency: 1000, now: 0, weight: 1);
        long[] milliseconds = [0, 500, 600, 100_000, 100_001, 100_500];

        var requests = milliseconds.Select(now => (IsDue: load.IsProbeDue(now), Probes: load.Begin(now))).ToList();

        Assert.Equal([false, false, false, true, false, false], requests.Select(r => r.IsDue));
        Assert.All(requests, r => Assert.Equal(r.Probes, r.IsDue));
    }
}
