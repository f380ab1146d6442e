using System.Net;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Konsul.Mesh.Proxy.Tests;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.Proxy.Xds.V3;
using Konsul.Mesh.Server.Tests.Features.Federation;
using Konsul.Mesh.Server.Tests.Features.Peerings;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.Server.Tests.Features.Xds;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>Callers that the leader learns of over the network.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class LiveForecastTests
{
    private const string DryRun = "/v1/mesh/rollouts?dry-run";

    [Fact]
    public async Task DryRun_ProxylessClientIsConnectedToAFollower_NamesItOnceItHasDialed()
    {
        const string Rewrite = """
            {"Entries":[{"Kind":"service-defaults","Name":"api","Protocol":"grpc"},{"Kind":"service-router","Name":"api",
             "Routes":[{"Match":{"HTTP":{"PathPrefix":"/a"}},"Destination":{"PrefixRewrite":"/b"}}]}]}
            """;
        using var folder = new TemporaryFolder();
        await using var cluster = new ThreeServers();
        var ports = FreePorts.Next(3);
        await Task.WhenAll(ports.Select((port, i) => cluster.StartAsync(i, s => s with { Grpc = new("127.0.0.1", port) })));
        var follower = (await cluster.LeaderAsync() + 1) % 3;
        await UntilAsync("PUT", "/v1/catalog/register", "^true", """
            {"Node":"api","Address":"127.0.0.1","Service":{"Service":"api","Port":1,"Connect":{"Native":true}}}
            """);
        await using var agent = await RunningProxy.StartVerbAsync(
            "xds", ["--server", $"127.0.0.1:{ports[follower]}", "--service", "web", "--dir", folder.File("web")]);
        await agent.ReadyAsync();
        await UntilAsync("POST", DryRun, "planned.*\"Evidence\":\\[\\]", Rewrite);

        var bootstrap = JsonNode.Parse(await File.ReadAllTextAsync(folder.File("web/bootstrap.json")))!;
        var socket = new Uri((string)bootstrap["xds_servers"]![0]!["server_uri"]!).AbsolutePath;
        using var ads = new SocketClient(socket, "envoy.service.discovery.v3.AggregatedDiscoveryService", "StreamAggregatedResources");
        await ads.SendAsync(new DiscoveryRequest { TypeUrl = TypeUrls.Routes, ResourceNames = { "api" } });

        await UntilAsync("POST", DryRun, "from web to api, those on a route with PrefixRewrite would fail", Rewrite);

        // A busy machine can cause an election at any time.
        Task UntilAsync(string method, string path, string pattern, string body) =>
            PeeredMesh.UntilAsync(async () => (await cluster[follower].SendAsync(method, path, body)).Text, pattern);
    }

    [Fact]
    public async Task DryRun_PeerCallsOnlyASecondary_NamesItsCaller()
    {
        await using var dc = await Datacenters.StartAsync(2);
        var token = await dc[2].SendAsync("POST", "/v1/peering/token", """{"PeerName":"west","ServerExternalAddresses":["127.0.0.1:1"]}""");
        Assert.Equal(HttpStatusCode.OK, token.Status);
        await dc[1].SendAsync("PUT", "/v1/config", ExportTo("west"));
        dc[2].Server.Traffic.Report("api", 1, Reports.Received("web@west", "api", 5));

        await PeeredMesh.UntilAsync(
            async () => (await dc[1].SendAsync("POST", DryRun, $$"""{"Entries":[{{ExportTo("north")}}]}""")).Text,
            "from web@west to api reported in dc2, all would fail");

        static string ExportTo(string peer) =>
            $$"""{"Kind":"exported-services","Name":"default","Services":[{"Name":"api","Consumers":[{"Peer":"{{peer}}"}]}]}""";
    }
}
