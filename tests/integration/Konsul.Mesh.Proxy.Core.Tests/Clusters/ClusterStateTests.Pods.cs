using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Routing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

/// <summary>kube-proxy's rules, for a caller on the node "here" in the zone "a".</summary>
public sealed partial class ClusterStateTests
{
    private static readonly Place Here = new("", "a") { Node = "here" };

    [Theory]
    [InlineData("a/ b/ b,a/", "n0 n2")]
    [InlineData("a/ b/ /", "n0 n1 n2")]
    [InlineData("b/ c/", "n0 n1")]
    [InlineData("a/there a/here", "n1")]
    [InlineData("a/there b/there", "n0")]
    [InlineData("a/ b/here", "n0")]
    public void Pick_WithZoneAndNodeHints_FollowsKubeProxy(string hints, string expected)
    {
        var pods = hints.Split(' ').Select(hint => hint.Split('/')).Select(h => new PodEndpoint { ForZones = h[0], ForNodes = h[1] });

        Assert.Equal(expected, Used(WithPods(Cluster(), [.. pods])));
    }

    [Fact]
    public void Pick_WhenHintedEndpointsFailOrHintsAreRemoved_UsesTheOthers()
    {
        var cluster = WithPods(Cluster(), new() { ForZones = "a" }, new() { ForZones = "b" });
        cluster.Model.Loads[0].Health.OnConnectFailed(_time.GetTimestamp(), 1);
        Assert.Equal("n1", Used(cluster));

        cluster = WithPods(Cluster(), new() { ForZones = "a" }, new() { ForZones = "b" });
        Assert.Equal("n0 n1", Used(WithPods(cluster, new(), new())));
    }

    [Fact]
    public void Pick_WithTheLocalPolicy_NeverLeavesTheNode()
    {
        var cluster = WithPods(Cluster(), new() { OnlyForNode = "there" }, new() { OnlyForNode = "here" });
        Assert.Equal("n1", Used(cluster));

        Assert.Null(WithPods(cluster, new PodEndpoint { OnlyForNode = "there" }).Pick(null, []));
        Assert.Contains("internalTrafficPolicy", cluster.ReportEmpty(), StringComparison.Ordinal);
    }

    [Fact]
    public void Pick_ByAGatewayOrVm_IgnoresAffinityAndTopology()
    {
        var pod = new PodEndpoint { AffinitySeconds = 60, OnlyForNode = "there", ForZones = "a" };
        var cluster = WithPods(Cluster(), pod, pod with { ForZones = "b" });

        cluster.Update(cluster.Model.Config, cluster.Model.Source, Here with { Node = "" });

        Assert.Equal("n0 n1", Used(cluster));
    }

    [Fact]
    public void Pick_WithClientIpAffinity_KeepsOneEndpointUntilItFailsOrTheSessionIsIdle()
    {
        var pod = new PodEndpoint { AffinitySeconds = 60 };
        var cluster = WithPods(Cluster(), pod, pod);
        var first = cluster.Pick(null, [])!;
        WithPods(cluster, [.. Enumerable.Repeat(pod, 20)]);
        Assert.NotSame(first, cluster.Pick(null, [first.Load]));
        Assert.Equal([first], Spaced(59));

        first.Health.OnConnectFailed(_time.GetTimestamp(), 1);
        var second = cluster.Pick(null, [first.Load]);
        Assert.Equal([second], Spaced(59));
        Assert.True(Spaced(60).Count > 1);

        List<EndpointState?> Spaced(int seconds) =>
        [
            .. Enumerable.Range(0, 10).Select(_ =>
            {
                _time.Advance(TimeSpan.FromSeconds(seconds));
                return cluster.Pick(null, []);
            }).Distinct(),
        ];
    }

    [Theory]
    [InlineData("10.0.0.1:9000", "", false, 9000)]
    [InlineData("[fd00::1]:9000", "900", false, 9000)]
    [InlineData("10.0.0.1:9000", "1,9000", false, 0)]
    [InlineData("10.0.0.1:21000", "", false, 0)]
    [InlineData("10.0.0.2:9000", "", false, 0)]
    [InlineData("192.0.2.1:80", "", false, 8080)]
    [InlineData("10.96.0.5:80", "80", false, 8080)]
    [InlineData("10.96.0.5:80", "8080", false, 0)]
    [InlineData("10.0.0.1:8080", "8080", false, 0)]
    [InlineData("10.96.0.5:80", "8080", true, 8080)]
    [InlineData("240.0.0.1:80", "8080", false, 8080)]
    public void Capture_Connection_AsksForATargetPortOrPassesThrough(string destination, string excluded, bool meshOnly, int port)
    {
        var cluster = Capture(new DirectInstances(Routed), excluded, meshOnly).FindForConnection(IPEndPoint.Parse(destination));

        Assert.Equal(port, ServiceSni.PortOf(ServiceSni.SplitInstance(cluster?.Pick(null, [])!.Target.Sni ?? "").Instance));
    }

    [Fact]
    public void Capture_PortScan_KeepsABoundedNumberOfClusters()
    {
        var direct = new DirectInstances(Routed);
        var capture = Capture(direct, "", meshOnly: false);

        for (var port = 1; port < 2 * DirectInstances.MaxUnlistedPorts; port++)
            Assert.NotNull(capture.Find(IPEndPoint.Parse($"10.0.0.1:{port}")));

        Assert.Equal(DirectInstances.MaxUnlistedPorts, direct.Clusters.Count());
    }

    [Theory]
    [InlineData(10, 10)]
    [InlineData(100, 30)]
    public void Capture_AppCallsEveryPod_KeepsOnlyTheClustersThatFit(int room, int kept)
    {
        var config = Cluster().Model.Config with { VirtualAddress = IPAddress.Parse("240.0.0.1") };
        var pods = Enumerable.Range(0, 30).Select(i => Endpoint(i) with { Address = $"10.0.1.{i}", DirectPort = 8080 }).ToList();
        var direct = new DirectInstances(Routed, room);
        direct.Publish(ProxySnapshot.Empty with
        {
            Clusters = ProxySnapshot.Empty.Clusters.Add(config.Name, config),
            Endpoints = ProxySnapshot.Empty.Endpoints.Add(config.Name, [.. pods]),
        });

        Assert.All(pods.Concat(pods), pod => Assert.NotNull(direct.Find(IPEndPoint.Parse($"{pod.Address}:8080"))));

        Assert.Equal(kept, direct.Clusters.Count());
    }

    [Fact]
    public void DestinationHosts_CallersNameManyHosts_KeepsOnlyTheClustersThatFit()
    {
        var parent = Cluster();
        parent.Update(parent.Model.Config with { Destination = new(["*.example.com"], 443) }, []);
        var hosts = new DestinationHosts(_ => parent, (config, _) => Routed(config, ProxySnapshot.Empty), room: 10);

        Assert.All(Enumerable.Range(0, 30), i => Assert.NotNull(hosts.Find(parent, $"host-{i}.example.com")));

        Assert.Equal(10, hosts.Clusters.Count());
    }

    private static ClusterState WithPods(ClusterState cluster, params PodEndpoint[] pods)
    {
        cluster.Update(cluster.Model.Config, [.. pods.Select((pod, i) => Endpoint(i) with { Pod = pod })], Here);
        return cluster;
    }

    private static string Used(ClusterState cluster) => string.Join(' ', Picks(cluster).Select(p => p!.Endpoint.Id).Distinct().Order());

    private RoutedCluster Routed(Cluster config, ProxySnapshot snapshot) =>
        new(config, snapshot.Service, _dialer, _identity, new ProxyEngineOptions(), _metrics, _time, _random, NullLogger.Instance);

    private CaptureModel Capture(DirectInstances direct, string excluded, bool meshOnly)
    {
        var config = Cluster().Model.Config with
        {
            VirtualAddress = IPAddress.Parse("240.0.0.1"),
            ManualPorts = [IPEndPoint.Parse("10.96.0.5:80")],
        };

        // The second external IP claims the pod's own address, and must lose.
        var pod = new PodEndpoint { AcceptsAnyPort = true, ExcludedPorts = excluded, ExternalAddresses = "192.0.2.1:80,[fd00::1]:9000" };
        var endpoint = Endpoint(0) with { DirectPort = 8080, SecondaryAddress = "fd00::1", Pod = pod };
        var snapshot = ProxySnapshot.Empty with
        {
            Inbound = new() { Address = "::", Port = 21000, LocalAddress = "10.0.0.9", LocalPort = 0, Capture = new(15001, meshOnly) },
            Clusters = ProxySnapshot.Empty.Clusters.Add(config.Name, config),
            Endpoints = ProxySnapshot.Empty.Endpoints.Add(config.Name, [endpoint]),
        };
        var cluster = Routed(config, snapshot);
        cluster.Update(config, [endpoint]);
        direct.Publish(snapshot);
        return CaptureModel.Of(snapshot, ImmutableDictionary<string, RoutedCluster>.Empty.Add(config.Name, cluster), direct)!;
    }
}
