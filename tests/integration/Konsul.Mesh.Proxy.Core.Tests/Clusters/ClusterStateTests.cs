using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

public sealed partial class ClusterStateTests : IDisposable
{
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new();
    private readonly MetricRegistry _registry;
    private readonly IdentityState _identity;
    private readonly MeshMetrics _metrics;
    private readonly MeshDialer _dialer;
    private readonly SeededRandom _random = new(1);

    public ClusterStateTests()
    {
        _registry = new MetricRegistry(_time);
        _identity = new IdentityState(new StaticIdentitySource(_certs.Identity("web")));
        _metrics = new MeshMetrics(_registry);
        _dialer = new MeshDialer(SocketTransport.Create(null, new BufferBudget(), NullLogger.Instance), TimeSpan.FromSeconds(1), _time);
    }

    [Fact]
    public void Update_AnySeriesOfChanges_KeepsWhatStayedAndLinesUp()
    {
        var random = new Random(3);
        var cluster = Cluster();
        var live = new Dictionary<string, (string Address, EndpointState State)>();
        for (var round = 0; round < 200; round++)
        {
            ImmutableArray<Endpoint> next = [.. Enumerable.Range(0, 40).Where(_ => random.Next(8) > 0)
                .Select(i => Endpoint(i) with { Address = $"10.0.0.{random.Next(20) / 19}", Weight = 1 + (random.Next(20) / 19) })];

            cluster.Update(cluster.Model.Config, next);

            var model = cluster.Model;
            Assert.Equal(next, model.Endpoints.Select(e => e.Endpoint));
            Assert.Equal(model.Endpoints.Select(e => e.Load), model.Loads);
            Assert.Equal(next.Select(e => e.Weight), model.Weights);
            Assert.Equal(next.Select(e => e.Weight), model.Loads.Select(l => l.Weight));
            Assert.All(model.Endpoints, e => Assert.True(
                !live.TryGetValue(e.Endpoint.Id, out var before) || (before.Address == e.Endpoint.Address) == ReferenceEquals(before.State, e)));
            live = model.Endpoints.ToDictionary(e => e.Endpoint.Id, e => (e.Endpoint.Address, e));
        }
    }

    [Fact]
    public void Observe_FiveFailures_EjectsTheInstanceUntilItRecovers()
    {
        var cluster = Cluster(3);
        var bad = cluster.Model.Endpoints[1];

        Observe(bad, Outcome.Failure, 5);
        Assert.DoesNotContain(bad, Picks(cluster));

        _time.Advance(TimeSpan.FromSeconds(31));
        cluster.Sweep();
        Assert.Contains(bad, Picks(cluster));

        Observe(bad, Outcome.Failure, 1);
        Assert.DoesNotContain(bad, Picks(cluster));

        _time.Advance(TimeSpan.FromSeconds(31));
        cluster.Sweep();
        Assert.DoesNotContain(bad, Picks(cluster));

        _time.Advance(TimeSpan.FromSeconds(30));
        cluster.Sweep();
        Observe(bad, Outcome.Success, 1);
        Observe(bad, Outcome.Failure, 4);
        Assert.Contains(bad, Picks(cluster));
    }

    [Fact]
    public void Observe_WhenAllFail_EjectsOnlyOne()
    {
        var cluster = Cluster(3);

        for (var i = 0; i < 30; i++)
        {
            Observe(cluster.Model.Endpoints[i % 3], Outcome.LocalFailure, 1);
        }

        Assert.Equal(2, Picks(cluster).Distinct().Count());
    }

    [Fact]
    public void Update_WhenAnEjectedInstanceIsGone_ForgetsIt()
    {
        var cluster = Cluster(3);
        var bad = cluster.Model.Endpoints[1];
        Observe(bad, Outcome.Failure, 5);

        cluster.Update(cluster.Model.Config, [Endpoint(0), Endpoint(2)]);
        Observe(bad, Outcome.Failure, 50);

        Assert.Equal(2, cluster.Model.Healthy);
        Assert.Equal(2, Picks(cluster).Distinct().Count());
    }

    [Fact]
    public void Checked_BelowAnExplicitPanicThreshold_UsesAllInstances()
    {
        var cluster = Cluster(4);
        cluster.Update(cluster.Model.Config with { Balancing = new Balancing { PanicPercent = 50 } }, cluster.Model.Source);
        Fail(cluster, 0);
        Fail(cluster, 1);
        Assert.Equal(2, Picks(cluster).Distinct().Count());

        Fail(cluster, 2);

        Assert.True(cluster.Model.Panic);
        Assert.Equal(4, Picks(cluster).Distinct().Count());
    }

    [Fact]
    public void Pick_WithFailoverTargets_UsesThemOnlyWithoutAHealthyInstance()
    {
        var (cluster, other) = (Cluster(2), Cluster(2));
        cluster.Failover = [Cluster(), other];
        Fail(cluster, 0);
        Assert.All(Picks(cluster), p => Assert.Same(cluster.Model.Endpoints[1], p));

        Fail(cluster, 1);
        Assert.All(Picks(cluster), p => Assert.Same(other, p!.Cluster));

        for (var i = 0; i < 2; i++)
        {
            cluster.RecordHealthCheck(cluster.Model.Endpoints[0], true, new ActiveHealthCheck());
        }

        Assert.All(Picks(cluster), p => Assert.Same(cluster.Model.Endpoints[0], p));
    }

    [Fact]
    public void Pick_WhenEveryInstanceRefusedAConnection_TriesFailoverFirst()
    {
        var (cluster, other) = (Cluster(1), Cluster(1));
        var own = cluster.Model.Endpoints[0];
        own.Health.OnConnectFailed(_time.GetTimestamp(), 1);
        Assert.Same(own, cluster.Pick(null, []));

        cluster.Failover = [other];

        Assert.Same(other.Model.Endpoints[0], cluster.Pick(null, []));
        Assert.Same(own, cluster.Pick(null, [other.Model.Loads[0]]));
        Assert.Null(cluster.Pick(null, [other.Model.Loads[0], own.Load]));
    }

    [Fact]
    public void Pick_PreferringNear_StaysInTheZoneWhileItHasCapacity()
    {
        var cluster = Cluster();
        ImmutableArray<Endpoint> endpoints =
        [
            .. Enumerable.Range(0, 12).Select(i => Endpoint(i) with { Region = i < 8 ? "eu" : "us", Zone = i % 2 == 0 ? "a" : "b" }),
        ];

        cluster.Update(cluster.Model.Config with { Balancing = new Balancing { PreferNear = true } }, endpoints, new Place("eu", "a"));
        Assert.Equal(["n0", "n2", "n4", "n6"], Picks(cluster).Select(p => p!.Endpoint.Id).Distinct().Order());

        Fail(cluster, 0);
        Fail(cluster, 1);

        // 1.4 times a half stay.
        Assert.InRange(Picks(cluster, 1000).Count(p => p!.Endpoint is { Region: "eu", Zone: "a" }), 620, 780);
        Assert.DoesNotContain(Picks(cluster), p => p!.Endpoint.Region == "us");
    }

    [Fact]
    public void Pick_WithThePrimaryAndFirstTargetUnhealthy_UsesTheSecondBeforePanic()
    {
        var (cluster, first, second) = (Cluster(1), Cluster(1), Cluster(1));
        cluster.Failover = [first, second];
        Fail(cluster, 0);
        Fail(first, 0);
        Assert.All(Picks(cluster), p => Assert.Same(second, p!.Cluster));

        Fail(second, 0);
        Assert.All(Picks(cluster), p => Assert.Same(cluster, p!.Cluster));
    }

    [Fact]
    public void Pick_SilentEndpoints_ComeAfterHealthyOnesAndFailover() => Assert.All(Enum.GetValues<BalancingAlgorithm>(), algorithm =>
    {
        var (cluster, other) = (Cluster(3, algorithm), Cluster(1));
        var endpoints = cluster.Model.Endpoints;

        Silence(cluster, 1);
        Assert.DoesNotContain(endpoints[0], HashedPicks(cluster));
        Assert.Same(endpoints[0], cluster.Pick(null, [endpoints[1].Load, endpoints[2].Load]));

        Silence(cluster, 3);
        Assert.All(HashedPicks(cluster), p => Assert.Contains(p, endpoints));
        cluster.Failover = [other];
        Assert.All(HashedPicks(cluster), p => Assert.Same(other, p.Cluster));

        Silence(cluster, 0);
        Assert.All(HashedPicks(cluster), p => Assert.Contains(p, endpoints));
    });

    [Fact]
    public void Pick_WithSilentEndpoints_KeepsTheSubsetAndPanicModeOfTheOthers()
    {
        var cluster = Cluster(10);
        cluster.Update(cluster.Model.Config with { Balancing = new Balancing { SubsetSize = 2 } }, cluster.Model.Source);
        Silence(cluster, 8);

        Fail(cluster, 0);
        Fail(cluster, 1);

        Assert.True(cluster.Model.Panic);
        Assert.All(Picks(cluster), p => Assert.False(p!.Endpoint.IsSilent));
    }

    [Fact]
    public void Pick_WithOnlyABackedOffFailoverTarget_TriesIt()
    {
        var (cluster, other) = (Cluster(), Cluster(1));
        cluster.Failover = [other];
        other.Model.Loads[0].Health.OnConnectFailed(_time.GetTimestamp(), 1);

        Assert.Same(other.Model.Endpoints[0], cluster.Pick(null, []));
    }

    [Fact]
    public void Pick_AfterTheLastEndpointFailedToConnect_TriesAnEjectedOne()
    {
        var cluster = Cluster(2);
        var (ejected, dead) = (cluster.Model.Endpoints[0], cluster.Model.Loads[1]);
        Observe(ejected, Outcome.Failure, 5);
        Assert.Null(cluster.Pick(null, [dead]));

        dead.Health.OnConnectFailed(_time.GetTimestamp(), 1);
        Assert.Same(ejected, cluster.Pick(null, [dead]));
    }

    [Fact]
    public void Update_RemovingTheHealthCheck_ReturnsThoseThatFailedIt()
    {
        var cluster = Cluster(3);
        var plain = cluster.Model.Config;
        for (var round = 0; round < 2; round++)
        {
            cluster.Update(plain with { HealthCheck = new ActiveHealthCheck() }, cluster.Model.Source);
            Fail(cluster, 0);
            Assert.Equal(2, cluster.Model.Healthy);

            cluster.Update(plain, cluster.Model.Source);
            Assert.Equal((3, 3), (cluster.Model.Healthy, Picks(cluster).Distinct().Count()));
        }
    }

    [Fact]
    public void Pick_WithAHungEndpoint_AvoidsItUnderEveryPolicy() => Assert.All(Enum.GetValues<BalancingAlgorithm>(), algorithm =>
    {
        var cluster = Cluster(4, algorithm);
        var hung = cluster.Model.Endpoints[0];
        Abandon(hung, 3);
        hung.Load.Pass = 0;
        Assert.Equal(cluster.Model.Endpoints[1..].ToHashSet(), HashedPicks(cluster).ToHashSet());

        _time.Advance(TimeSpan.FromSeconds(4));
        Assert.Contains(hung, HashedPicks(cluster));
    });

    [Fact]
    public void Pick_WithOneSlowRequest_KeepsAffinity()
    {
        var cluster = Cluster(4, BalancingAlgorithm.RingHash);
        var before = HashedPicks(cluster);
        Abandon(cluster.Model.Endpoints[0], 1);

        Assert.Equal(before, HashedPicks(cluster));
    }

    [Fact]
    public void Pick_WithEveryEndpointHung_FailsOverOnlyAfterRepeatedTimeouts()
    {
        var (cluster, other) = (Cluster(1), Cluster(1));
        cluster.Failover = [other];
        Abandon(cluster.Model.Endpoints[0], 1);
        Assert.Same(cluster, cluster.Pick(null, [])!.Cluster);

        Abandon(cluster.Model.Endpoints[0], 2);
        Assert.Same(other, cluster.Pick(null, [])!.Cluster);

        cluster.Failover = [];
        Assert.Same(cluster, cluster.Pick(null, [])!.Cluster);
    }

    public void Dispose()
    {
        _identity.Dispose();
        _registry.Dispose();
        _certs.Dispose();
    }

    private static Endpoint Endpoint(int number) => new($"n{number}", "10.0.0.1", 21000 + number, 1);

    private static void Silence(ClusterState cluster, int count) => cluster.Update(
        cluster.Model.Config, [.. cluster.Model.Source.Select((e, i) => e with { IsSilent = i < count, IsDirectOnly = i < count })]);

    private static void Fail(ClusterState cluster, int at)
    {
        for (var i = 0; i < 3; i++)
        {
            cluster.RecordHealthCheck(cluster.Model.Endpoints[at], false, new ActiveHealthCheck());
        }
    }

    [Fact]
    public void Endpoint_ThatIgnoresItsCalls_IsReportedBetweenItsProbes_OnlyWhileAnotherAnswers()
    {
        var cluster = Cluster(2);
        var (deadlocked, healthy) = (cluster.Model.Endpoints[0], cluster.Model.Endpoints[1]);
        Abandon(deadlocked, times: 6);
        Assert.Empty(Avoided());

        healthy.Load.Begin(_time.GetTimestamp());
        healthy.Load.RecordResponse(latency: 1, _time.GetTimestamp());
        healthy.Load.End();
        _time.Advance(TimeSpan.FromSeconds(70));
        Assert.Equal([(deadlocked.Endpoint.Id, "unresponsive")], Avoided());

        deadlocked.Health.OnResponse(_time.GetTimestamp());
        Assert.Empty(Avoided());

        List<(string, string)> Avoided() => [.. AvoidedEndpoint.In(cluster.Model, _time.GetTimestamp()).Select(e => (e.Id, e.Reason))];
    }

    private static List<EndpointState?> Picks(ClusterState cluster, int count = 100) => [.. Enumerable.Range(0, count).Select(_ => cluster.Pick(null, []))];

    private static List<EndpointState> HashedPicks(ClusterState cluster) =>
        [.. Enumerable.Range(0, 100).Select(i => cluster.Pick(StableHash.Mix((ulong)i), [])!)];

    private void Abandon(EndpointState endpoint, int times)
    {
        for (var i = 0; i < times; i++)
        {
            endpoint.Load.Begin(_time.GetTimestamp());
            _time.Advance(TimeSpan.FromSeconds(1));
            endpoint.Health.Responses.OnCanceled(_time.GetTimestamp());
            endpoint.Load.End();
        }
    }

    private ClusterState Cluster(int endpoints, BalancingAlgorithm algorithm)
    {
        var cluster = Cluster(endpoints);
        cluster.Update(cluster.Model.Config with { Balancing = new Balancing { Algorithm = algorithm } }, cluster.Model.Source);
        return cluster;
    }

    private void Observe(EndpointState endpoint, Outcome outcome, int times)
    {
        for (var i = 0; i < times; i++)
        {
            endpoint.Cluster.Observe(endpoint, outcome, _time.GetTimestamp());
        }
    }

    private ClusterState Cluster(int endpoints = 0)
    {
        var config = new Cluster { Name = "api.default.dc1", Service = "api", Datacenter = "dc1", Sni = "api", Identity = _certs.Id("api") };
        var cluster = new ClusterState(
            config, "web", _dialer, _identity, new ProxyEngineOptions(), _metrics, _time, _random, NullLogger.Instance);
        cluster.Update(config, [.. Enumerable.Range(0, endpoints).Select(Endpoint)]);
        return cluster;
    }
}
