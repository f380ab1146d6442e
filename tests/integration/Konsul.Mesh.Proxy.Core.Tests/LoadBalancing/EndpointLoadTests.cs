using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Tests.LoadBalancing;

public sealed class EndpointLoadTests
{
    [Fact]
    public void Begin_OfASilentEndpoint_ProbesOncePerBackoff()
    {
        var load = new EndpointLoad(new PeakEwmaOptions(), frequency: 1000, now: 0, weight: 1);
        long[] milliseconds = [0, 500, 600, 100_000, 100_001, 100_500];

        Assert.Equal([false, false, false, true, false, false], milliseconds.Select(load.Begin).ToList());
    }
}
