using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Server.Tests.Features.Peerings;

/// <summary>Calls from west's web through east's gateway, with real proxies.</summary>
public sealed class PeeredCallTests(PeeredServices services) : IClassFixture<PeeredServices>
{
    private const string ExplainAtWest = "/v1/mesh/explain?source=web&destination=api@east";
    private const string ExplainAtEast = "/v1/mesh/explain?source=web@west&destination=api";

    private PeeredMesh East => services.East;

    private PeeredMesh West => services.West;

    [Fact]
    public async Task Call_WithoutAPeering_FailsWithThatReason()
    {
        await services.UnpeerAsync();

        await UntilCallFailsAsync(EmptyReason.NoPeering);
    }

    [Fact]
    public async Task Call_WithoutAnExport_FailsWithThatReason()
    {
        await services.PeerAsync();

        await East.ExportAsync("west");

        await UntilCallFailsAsync(EmptyReason.NotExported);
        var explanation = await ReadAsync(East, ExplainAtEast);
        Assert.True(Mentions(explanation, "api is not exported to west"), $"{explanation}");
    }

    /// <summary>The fixture allows east's own web, all of its services, and the web of another peer.</summary>
    [Fact]
    public async Task Call_WithoutAPeerIntention_IsDenied()
    {
        await services.PeerAsync();
        await East.ExportAsync("west", "api", "db");

        await services.RemovePeerIntentionAsync();

        await PeeredMesh.UntilCallAsync(services.ApiPort, "^403 .*web@west may not call api");
        await UntilAsync(East, ExplainAtEast, explanation => explanation.Text("FailedStep") == "intention");
    }

    [Fact]
    public async Task Call_WithAnExportAndAPeerIntention_Succeeds()
    {
        await services.PeerAsync();

        await services.ExportAndAllowAsync();

        await PeeredMesh.UntilCallAsync(services.ApiPort, "^200 east");
    }

    [Fact]
    public async Task Explain_OfAnAllowedCall_SucceedsInBothMeshes()
    {
        await services.MakeCallsSucceedAsync();

        await UntilAsync(West, ExplainAtWest, explanation => explanation.GetProperty("Success").GetBoolean());
        await UntilAsync(East, ExplainAtEast, explanation => explanation.GetProperty("Success").GetBoolean());
    }

    [Fact]
    public async Task PeerIntention_IsStoredWithItsPeer()
    {
        await services.ExportAndAllowAsync();

        var entry = await ReadAsync(East, "/v1/config/service-intentions/*");

        var source = Assert.Single(Items(entry, "Sources"));
        Assert.Equal(("web", "west"), (source.Text("Name"), source.Text("Peer")));
    }

    [Fact]
    public async Task IntentionMatch_LeavesOutPeerIntentions()
    {
        await services.ExportAndAllowAsync();

        var matches = Items(await ReadAsync(East, "/v1/connect/intentions/match?by=destination&name=api"), "api");

        Assert.NotEmpty(matches);
        Assert.DoesNotContain(matches, intention => intention.TryGetProperty("SourcePeer", out _));
    }

    [Fact]
    public async Task Metrics_OfTheDestination_NameTheCallerWithItsPeer()
    {
        await services.MakeCallsSucceedAsync();

        await services.ApiSidecar.MetricsWithAsync("source_service=\"web@west\"");
    }

    [Fact]
    public async Task TrafficMap_OfEachMesh_NamesTheOtherEndWithItsPeer()
    {
        await services.MakeCallsSucceedAsync();

        await UntilAsync(East, "/v1/mesh/traffic/map", map => HasEdge(map, "web@west", "api"));
        await UntilAsync(West, "/v1/mesh/traffic/map", map => HasEdge(map, "web", "api@east"));

        static bool HasEdge(JsonElement map, string source, string destination) =>
            Items(map, "Edges").Exists(edge => edge.Text("Source") == source && edge.Text("Destination") == destination);
    }

    [Fact]
    public async Task TrafficOfAnImportedService_HasSubsets()
    {
        await services.MakeCallsSucceedAsync();

        await UntilAsync(West, "/v1/mesh/traffic/services?service=api@east", traffic => Items(traffic, "Services").Exists(HasSubsets));

        static bool HasSubsets(JsonElement service) => service.Text("Name") == "api@east" && Items(service, "Subsets").Count > 0;
    }

    [Fact]
    public async Task Check_OfAnExportThatIsNotRegistered_ReportsIt()
    {
        await services.PeerAsync();
        await East.ExportAsync("west", "api", "dbb");

        var report = await ReadAsync(East, "/v1/mesh/check");

        var findings = Items(report, "Checks").SelectMany(check => Items(check, "Findings"));
        Assert.Contains(findings, finding => Says(finding, "dbb is not registered"));
    }

    [Fact]
    public async Task WithdrawnExport_ClosesTheConnectionsOfThatServiceOnly()
    {
        await services.MakeCallsSucceedAsync();

        await AssertClosesDbConnectionAsync(() => East.ExportAsync("west", "api", "dbb"));

        Assert.Equal("200 east", await PeeredMesh.CallAsync(services.ApiPort));
    }

    [Fact]
    public async Task Peering_DeletedByTheExporter_ClosesOpenConnections()
    {
        await services.MakeCallsSucceedAsync();

        await AssertClosesDbConnectionAsync(() => services.DeletePeeringAsync(East, "west"));
    }

    [Fact]
    public async Task Peering_DeletedByTheImporter_ClosesOpenConnectionsWithoutTheExporter()
    {
        using var link = new FaultyRelay(IPEndPoint.Parse(East.WanAddress).Port);
        await services.UnpeerAsync();
        await PeeredMesh.UntilCallAsync(services.ApiPort, $"(?s)^503 .*{EmptyReason.NoPeering}");
        await West.DialAsync(East, link.Address);
        await services.ExportAndAllowAsync();

        await AssertClosesDbConnectionAsync(() =>
        {
            // The exporter does not hear of this deletion.
            link.Freeze();
            return services.DeletePeeringAsync(West, "east");
        });
    }

    [Fact]
    public async Task Failover_ThroughBothGateways_ReachesThePeer()
    {
        await using var east = await PeeredMesh.StartAsync();
        await using var west = await PeeredMesh.StartAsync();
        await using var app = await FakeApp.SayingAsync("east");
        var port = FreePorts.Next();
        await east.AddGatewayAsync();
        await east.AddSidecarAsync("api", app.Port);
        await west.AddSidecarAsync("web", app.Port, "--upstream", $"api:{port}");
        await Task.WhenAll(east.ExportAsync("west", "*"), east.SetIntentionAsync("*@west", "api", "allow"));
        await west.PutAsync("/v1/config", """{"Kind":"proxy-defaults","Name":"global","MeshGateway":{"Mode":"local"}}""");
        await west.PutAsync("/v1/config", """{"Kind":"service-resolver","Name":"api","Failover":{"*":{"Targets":[{"Peer":"east"}]}}}""");
        await west.DialAsync(east, address: null);
        Assert.StartsWith("503", await PeeredMesh.CallAsync(port));

        await west.AddGatewayAsync();

        await PeeredMesh.UntilCallAsync(port, "^200 east");
        Assert.Equal(["api@east"], west.View.Peerings.ImportedNames);
        var explanation = (await west.SendAsync("GET", "/v1/mesh/explain?source=web&destination=api")).Json;
        Assert.True(Mentions(explanation, "Calls fail over: api@east"), $"{explanation}");
    }

    private static async Task<JsonElement> ReadAsync(PeeredMesh mesh, string path) => (await mesh.Acl.MustAsync("GET", path)).Json;

    private static Task UntilAsync(PeeredMesh mesh, string path, Func<JsonElement, bool> holds) => Eventually.HoldsAsync(path, async () =>
    {
        var reply = await mesh.SendAsync("GET", path);
        return reply.Status == HttpStatusCode.OK && holds(reply.Json) ? null : reply.Text;
    });

    private static List<JsonElement> Items(JsonElement owner, string member) => [.. owner.GetProperty(member).EnumerateArray()];

    private static bool Mentions(JsonElement explanation, string text) => Items(explanation, "Steps").Exists(step => Says(step, text));

    /// <summary>Whether the message or a detail of a finding or a step contains the text.</summary>
    private static bool Says(JsonElement finding, string text) => Items(finding, "Details").Select(detail => detail.GetString()!)
        .Append(finding.Text("Message")).Any(sentence => sentence.Contains(text, StringComparison.Ordinal));

    /// <summary>The proxy's 503 and west's explanation of the call must both give the reason.</summary>
    private Task UntilCallFailsAsync(string reason) => Task.WhenAll(
        PeeredMesh.UntilCallAsync(services.ApiPort, $"(?s)^503 .*{reason}"),
        UntilAsync(West, ExplainAtWest, explanation => Mentions(explanation, reason)));

    private async Task AssertClosesDbConnectionAsync(Func<Task> withdraw)
    {
        TcpClient? client = null;
        await PeeredMesh.UntilAsync(
            () =>
            {
                client?.Dispose();
                return TcpEcho.RoundTripAsync(client = new TcpClient("127.0.0.1", services.DbPort), "ping");
            },
            "ping");
        using var open = client!;
        var reading = open.Client.ReceiveAsync(new byte[1]);
        Assert.False(reading.IsCompleted);

        await withdraw();

        await Eventually.TrueAsync(() => reading.IsCompleted, () => "the connection is open");
    }
}
