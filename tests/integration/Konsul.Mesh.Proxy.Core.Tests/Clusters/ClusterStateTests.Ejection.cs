using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Resilience;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

public sealed partial class ClusterStateTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Calls_WhileThePrimaryAndFirstTargetReturn503_GoToTheSecond(int instances)
    {
        var (cluster, first, second) = (Cluster(instances), Cluster(instances), Cluster(1));
        cluster.Failover = [first, second];

        Assert.Equal(2 * instances * 5, FailedCalls(cluster, e => e.Cluster != second));
    }

    [Fact]
    public void Calls_WithATargetThatFailedLongAgo_FailOver()
    {
        var (cluster, other) = (Cluster(1), Cluster(1));
        cluster.Failover = [other];
        Observe(other.Model.Endpoints[0], Outcome.Failure, 5);
        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(5, FailedCalls(cluster, e => e.Cluster == cluster));
    }

    [Fact]
    public void Calls_WithThreeBadInstancesOfFour_AvoidThemUntilTheLastFailsToo()
    {
        var cluster = Cluster(4);
        Assert.Equal(15, FailedCalls(cluster, e => e != cluster.Model.Endpoints[0]));

        FailedCalls(cluster, _ => true);
        Assert.Equal(3, cluster.Model.Healthy);
    }

    [Fact]
    public void Calls_WithAnExplicitMaxEjectionPercent_EjectNoMore()
    {
        var cluster = Cluster(4);
        cluster.Update(cluster.Model.Config with { OutlierDetection = new() { MaxEjectionPercent = 10 } }, cluster.Model.Source);

        FailedCalls(cluster, e => e != cluster.Model.Endpoints[0]);

        Assert.Equal(3, cluster.Model.Healthy);
    }

    [Fact]
    public void Pick_WhenTheTargetOfAnEjectedPrimaryIsGone_UsesThePrimary()
    {
        var (cluster, other) = (Cluster(1), Cluster(1));
        var primary = cluster.Model.Endpoints[0];
        cluster.Failover = [other];
        Observe(primary, Outcome.Failure, 5);

        other.Update(other.Model.Config, []);
        Assert.Same(primary, cluster.Pick(null, []));

        cluster.Sweep();
        primary.Load.Begin(_time.GetTimestamp());
        Assert.Same(primary, cluster.Pick(null, []));
    }

    [Fact]
    public void Pick_WithOneHealthyInstanceOfThree_DoesNotPanic()
    {
        var cluster = Cluster(3);
        Fail(cluster, 0);
        Fail(cluster, 1);
        Assert.Single(Picks(cluster).Distinct());

        Fail(cluster, 2);
        Assert.Equal(3, Picks(cluster).Distinct().Count());

        cluster.Update(cluster.Model.Config with { Balancing = new Balancing { PanicPercent = 0 } }, cluster.Model.Source);
        Assert.Null(cluster.Pick(null, []));
    }

    private int FailedCalls(ClusterState cluster, Func<EndpointState, bool> fails) => Enumerable.Range(0, 200).Count(_ =>
    {
        var endpoint = cluster.Pick(null, [])!;
        Observe(endpoint, fails(endpoint) ? Outcome.GatewayFailure : Outcome.Success, 1);
        cluster.Sweep();
        return fails(endpoint);
    });
}
