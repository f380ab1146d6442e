using System.Runtime.Versioning;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.Proxy.Xds.V3;
using Konsul.Mesh.Server.Tests.Features.Peerings;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Server.Tests.Features.Xds;

/// <summary>The test plays the gRPC library of web, beside a real agent.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class LoadReportTests
{
    private const string Api = "api.default.dc1";

    [Fact]
    public async Task LoadReport_OfCallsToAProxylessServer_ReachesEveryView_AndTheServerStaysAGap()
    {
        await using var mesh = await PeeredMesh.StartAsync();
        using var app = TcpEcho.Start();
        await mesh.SetIntentionAsync("web", "api", "allow");
        string[] instance = ["--service-port", $"{app.Port}", "--service-address", "127.0.0.1"];
        var server = await mesh.AddAsync("xds", "api", ["--dir", mesh.Folder("api"), .. instance]);
        await mesh.AddAsync("xds", "web", ["--dir", mesh.Folder("web")]);
        using var serverAds = Ads(mesh, "api");
        await FetchAsync(serverAds, TypeUrls.Listener, Bootstrap.ServerListenerPrefix + "[::]:80");
        using var ads = Ads(mesh, "web");
        await FetchAsync(ads, TypeUrls.Routes, "api", until: Api);
        var cluster = Cluster.Parser.ParseFrom(await FetchAsync(ads, TypeUrls.Cluster, Api));
        var endpoints = ClusterLoadAssignment.Parser.ParseFrom(await FetchAsync(ads, TypeUrls.Endpoints, Api, until: "127.0.0.1"));
        var calls = new UpstreamLocalityStats
        {
            Locality = endpoints.Endpoints.Single().Locality,
            TotalSuccessfulRequests = 5,
            TotalErrorRequests = 3,
            TotalRequestsInProgress = 4,
        };

        using var lrs = Lrs(mesh);
        await lrs.SendAsync(new LoadStatsRequest
        {
            ClusterStats = { new ClusterStats { ClusterName = Api, TotalDroppedRequests = 2, UpstreamLocalityStats = { calls } } },
        });

        var response = await lrs.ReadAsync(LoadStatsResponse.Parser);
        Assert.NotNull(cluster.LrsServer.Self);
        Assert.Equal((true, 1), (response.SendAllClusters, response.LoadReportingInterval.Seconds));
        const string Counts = "\"Requests\":10,\"Errors\":5,[^}]*\"Denied\":0,[^}]*\"LatencyP50Ms\":null";
        await mesh.UntilAsync("/v1/mesh/traffic/edges", "\"Protocol\":\"grpc\".*\"OpenConnections\":4,.*\"UO\":2");
        foreach (var view in (string[])["edges", "map", "services?to=api", "services?from=web", "breakdown?service=api&by=route"])
            Assert.Matches(Counts, await mesh.GetAsync($"/v1/mesh/traffic/{view}"));
        Assert.Contains("5 of 10 calls failed", await mesh.GetAsync("/v1/mesh/explain?source=web&destination=api"));
        Assert.Contains("the service is proxyless", await mesh.GetAsync("/v1/mesh/tap?service=web"));

        // The calls that api received stay unknown after it is gone.
        await server.StopAsync();
        await mesh.UntilAsync("/v1/catalog/service/api", @"^\[\]");
        var rehearsal = (await mesh.SendAsync("POST", "/v1/mesh/intentions/rehearse", """{"Delete":["api"]}""")).Json;
        var gaps = rehearsal.GetProperty("Window").GetProperty("Gaps").EnumerateArray();
        Assert.Contains(gaps, gap => (gap.Text("Kind"), gap.Text("Subject")) == ("proxyless", "api"));
        Assert.Equal("web", rehearsal.GetProperty("Changes").EnumerateArray().Single().Text("Source"));
    }

    [Fact]
    public async Task Agent_ReportTrafficIsOff_AsksForNoLoadReports_AndIsAGap()
    {
        await using var mesh = await PeeredMesh.StartAsync();
        await mesh.AddAsync("xds", "web", ["--dir", mesh.Folder("web"), "--report-traffic", "false"]);
        using var ads = Ads(mesh, "web");
        using var lrs = Lrs(mesh);

        var cluster = Cluster.Parser.ParseFrom(await FetchAsync(ads, TypeUrls.Cluster, Api));
        var refusal = await Assert.ThrowsAsync<RpcException>(() => lrs.ReadAsync(LoadStatsResponse.Parser));

        Assert.Null(cluster.LrsServer);
        Assert.Equal(StatusCode.Unimplemented, refusal.StatusCode);
        Assert.Contains("The proxy of web does not report traffic", await mesh.GetAsync("/v1/mesh/traffic/edges"));
    }

    private static SocketClient Ads(PeeredMesh mesh, string service) => new(
        mesh.Folder($"{service}/{Bootstrap.SocketName}"), "envoy.service.discovery.v3.AggregatedDiscoveryService",
        "StreamAggregatedResources");

    private static SocketClient Lrs(PeeredMesh mesh) =>
        new(mesh.Folder($"web/{Bootstrap.SocketName}"), "envoy.service.load_stats.v3.LoadReportingService", "StreamLoadStats");

    private static async Task<ByteString> FetchAsync(SocketClient ads, string type, string name, string until = "")
    {
        await ads.SendAsync(new DiscoveryRequest { TypeUrl = type, ResourceNames = { name } });
        var response = await ads.ReadAsync(
            DiscoveryResponse.Parser,
            r => r.TypeUrl == type && r.Resources[0].Value.ToStringUtf8().Contains(until, StringComparison.Ordinal));
        return response.Resources[0].Value;
    }
}
