using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

public sealed partial class ClusterStateTests
{
    [Theory]
    [InlineData(200, null, false)]
    [InlineData(304, null, false)]
    [InlineData(404, null, true)]
    [InlineData(429, null, true)]
    [InlineData(500, null, true)]
    [InlineData(200, 0, false)]
    [InlineData(200, 8, true)]
    public void ObserveHead_WithAStatus_CountsErrorsForBalancing(int status, int? grpcStatus, bool isError)
    {
        var endpoint = Cluster(2).Model.Endpoints[0];

        endpoint.ObserveHead(status, isGrpc: grpcStatus is not null, grpcStatus, _time.GetTimestamp());

        Assert.Equal(isError, endpoint.Load.ErrorRate > 0);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(8, true)]
    public void ObserveGrpcEnd_WithAStatus_CountsErrorsForBalancing(int grpcStatus, bool isError)
    {
        var endpoint = Cluster(2).Model.Endpoints[0];

        endpoint.ObserveGrpcEnd(grpcStatus, ResponseFlag.None, hasData: false, _time.GetTimestamp());

        Assert.Equal(isError, endpoint.Load.ErrorRate > 0);
    }

    [Fact]
    public void Pick_WhenAnIdleInstanceResetsItsCalls_DoesNotPreferItToABusyOne()
    {
        var cluster = Cluster(2);
        var resetting = cluster.Model.Endpoints[0];
        var busy = cluster.Model.Endpoints[1];
        busy.Load.Begin(_time.GetTimestamp());
        for (var i = 0; i < 4; i++)
        {
            Reset(resetting);
        }

        Assert.Same(busy, cluster.Pick(null, []));

        void Reset(EndpointState endpoint)
        {
            endpoint.Load.Begin(_time.GetTimestamp());
            Observe(endpoint, Outcome.LocalFailure, 1);
            endpoint.Load.End();
        }
    }
}
