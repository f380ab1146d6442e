using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Server.Tests.Features.Peerings;

/// <summary>Two servers without proxies: tokens, imports and their reads.</summary>
public sealed class PeeringApiTests : IAsyncLifetime
{
    private PeeredMesh _east = null!;
    private PeeredMesh _west = null!;

    public async ValueTask InitializeAsync() => (_east, _west) = (await PeeredMesh.StartAsync(), await PeeredMesh.StartAsync());

    public async ValueTask DisposeAsync()
    {
        await _west.DisposeAsync();
        await _east.DisposeAsync();
    }

    [Fact]
    public async Task Token_WorksOnce_AndANewOneVoidsIt()
    {
        await using var third = await PeeredMesh.StartAsync();
        var (voided, token) = (await _east.TokenAsync("west", _east.WanAddress), await _east.TokenAsync("west", _east.WanAddress));
        Assert.Contains("PENDING", await _east.GetAsync("/v1/peerings"));

        Assert.Contains("used or replaced", (await _west.EstablishAsync("east", voided)).Text);
        Assert.Contains("truncated", (await _west.EstablishAsync("east", token[..200])).Text);
        Assert.Contains("lowercase", (await _west.EstablishAsync("East", token)).Text);
        Assert.Contains("itself", (await _east.EstablishAsync("self", token)).Text);
        Assert.Equal("[]", await _west.GetAsync("/v1/peerings"));
        Assert.Equal("{}", (await _west.EstablishAsync("east", token)).Text);
        Assert.Contains("used or replaced", (await third.EstablishAsync("east", token)).Text);

        await _west.UntilAsync("/v1/peering/east", "ACTIVE.*LastHeartbeat\":\"2");
        Assert.DoesNotContain(_west.View.Peerings.Find("east")!.Secret, await _west.GetAsync("/v1/peerings"));
        Assert.Contains("Another peering", (await _west.EstablishAsync("again", await _east.TokenAsync("again", _east.WanAddress))).Text);

        await third.DialAsync(_east, _east.WanAddress);
        await _west.UntilAsync("/v1/peering/east", "FAILING.*used or replaced");
    }

    /// <summary>The refusal races with the write of the request, so one attempt shows little.</summary>
    [Fact]
    public async Task Token_ThatIsRefused_IsNeverReportedAsAnUnreachablePeer()
    {
        var voided = await _east.TokenAsync("west", _east.WanAddress);
        await _east.TokenAsync("west", _east.WanAddress);

        for (var attempt = 0; attempt < 200; attempt++)
        {
            var reply = (await _west.EstablishAsync("east", voided)).Text;
            Assert.True(reply.Contains("used or replaced", StringComparison.Ordinal), $"attempt {attempt}: {reply}");
        }
    }

    [Fact]
    public async Task Token_ThroughGatewaysThatCannotRelay_IsRefused()
    {
        const string Body = """{"PeerName":"west"}""";
        await using var plain = await TestServer.StartAsync();
        Assert.Contains("No mesh gateway", (await _east.SendAsync("POST", "/v1/peering/token", Body)).Text);
        var direct = await plain.SendAsync("POST", "/v1/peering/token", Body);
        Assert.Equal("{}", (await _west.EstablishAsync("east", direct.Json.Text("PeeringToken"))).Text);

        await plain.MustPutAsync("/v1/config", """{"Kind":"mesh","Peering":{"PeerThroughMeshGateways":true}}""");

        Assert.Contains("--wan-addr", (await plain.SendAsync("POST", "/v1/peering/token", Body)).Text);
    }

    [Fact]
    public async Task Imports_AreReadByPeer_AndNeverMixWithLocalServices()
    {
        await _west.DialAsync(_east, _east.WanAddress);
        await RegisterAsync(_west, "api", "192.0.2.1");
        await RegisterAsync(_east, "api", "192.0.2.2");
        await RegisterAsync(_east, "hidden", "192.0.2.3");
        await RegisterAsync(_east, "shop/Till", "192.0.2.4");
        var waiting = _west.GetAsync(
            $"/v1/health/service/api?peer=east&index={(await _west.SendAsync("GET", "/v1/health/service/api?peer=east")).Index}");

        await _east.ExportAsync("west", "api", "shop/*", "consul");

        Assert.Matches("192.0.2.2.*\"PeerName\":\"east\".*passing", await waiting);
        Assert.Equal("""{"api":["v1"],"shop/Till":["v1"]}""", await _west.GetAsync("/v1/catalog/services?peer=east&ns=*"));
        Assert.Equal("[]", await _west.GetAsync("/v1/catalog/service/hidden?peer=east"));
        Assert.Equal("[]", await _west.GetAsync("/v1/catalog/service/api?peer=east&tag=v2"));
        Assert.DoesNotContain("192.0.2.2", await _west.GetAsync("/v1/catalog/service/api"));
        Assert.Equal("[]", (await _west.Acl.AsAsync(null, "GET", "/v1/health/service/api?peer=east")).Text);
        Assert.Equal(HttpStatusCode.BadRequest, (await _west.SendAsync("GET", "/v1/kv/a?peer=east")).Status);
        Assert.Equal(
            """[{"Service":"api","Consumers":{"Peers":["west"]}},{"Service":"Till","Namespace":"shop","Consumers":{"Peers":["west"]}}]""",
            await _east.GetAsync("/v1/exported-services"));
        Assert.Contains("konsul_peering_imported_services{peer_name=\"east\"} 2", await _west.GetAsync("/metrics"));

        await _west.PutAsync("/v1/agent/token/dns", $$"""{"Token":"{{AclServer.Root}}"}""");
        await _west.Acl.MustAsync("POST", "/v1/query", """
            {"Name":"q","Service":{"Service":"Till","Namespace":"shop","Failover":{"Targets":[{"Peer":"north"},{"Peer":"east"}]}}}
            """);
        Assert.Contains("192.0.2.4", await _west.GetAsync("/v1/query/q/execute"));
        Assert.DoesNotContain("192.0.2.4", (await _west.Acl.AsAsync(null, "GET", "/v1/query/q/execute")).Text);
        string[] names = ["api.service", "api.service.east.peer", "till.service.shop.ns.east.peer", "q.query", "hidden.virtual.east.peer"];
        Assert.Equal(["192.0.2.1", "192.0.2.2", "192.0.2.4", "192.0.2.4", ""], await Task.WhenAll(names.Select(ResolveAsync)));
        Assert.Matches(@"^2[45]\d\.", await ResolveAsync("api.virtual.east.peer"));

        await _east.ExportAsync("west", "hidden");
        await _west.UntilAsync("/v1/catalog/services?peer=east&ns=*", """^{"hidden":\["v1"]}$""");
        Assert.Equal("", await ResolveAsync("api.service.east.peer"));
    }

    [Fact]
    public async Task Imports_SurviveAPartitionAndARestart_ThenOnlyTheDifferenceIsWritten()
    {
        using var link = new FaultyRelay(IPEndPoint.Parse(_east.WanAddress).Port);
        await RegisterAsync(_east, "api", "192.0.2.2");
        await _east.ExportAsync("west", "api", "old");
        await _west.DialAsync(_east, link.Address);
        var before = _west.View.Peerings.Import("api@east")!.ModifyIndex;

        link.Freeze();
        await _east.ExportAsync("west", "api", "new");
        await _west.RestartAsync();
        await Task.WhenAll(_west.UntilAsync("/v1/peering/east", "FAILING"), _east.UntilAsync("/v1/peering/west", "FAILING"));
        Assert.Contains("192.0.2.2", await _west.GetAsync("/v1/health/service/api?peer=east&passing"));
        Assert.Contains("has no stream", await _west.GetAsync("/v1/mesh/check"));
        link.Thaw();

        await _west.UntilAsync("/v1/peering/east", """ACTIVE.*"ImportedServices":\["api","new"]""");
        Assert.Equal(before, _west.View.Peerings.Import("api@east")!.ModifyIndex);

        using var snapshot = new MemoryStream();
        var (view, copy) = (_west.View, new StateStore());
        StateStore.WriteSnapshot(view, snapshot);
        copy.Restore(new MemoryStream(snapshot.ToArray()));
        Assert.Equal(
            (StateDigest.Of(view), view.Peerings.UsageOf("east")), (StateDigest.Of(copy.View), copy.View.Peerings.UsageOf("east")));
    }

    [Theory]
    [InlineData("east")]
    [InlineData("west")]
    public async Task Delete_OnEitherSide_TerminatesTheOther(string peer)
    {
        await Task.WhenAll(_east.ExportAsync("west", "api"), _west.ExportAsync("east", "web"));
        await _west.DialAsync(_east, _east.WanAddress);
        var (deleting, other) = peer == "east" ? (_west, _east) : (_east, _west);
        Assert.Single(other.View.Peerings.ImportedNames);

        await deleting.Acl.MustAsync("DELETE", $"/v1/peering/{peer}");

        await other.UntilAsync("/v1/peerings", "TERMINATED");
        Assert.All([_east.View.Peerings, _west.View.Peerings], p => Assert.False(p.ImportedNames.Any() || p.Bundles.Any()));
        await _west.DialAsync(_east, _east.WanAddress);
        Assert.Single(other.View.Peerings.ImportedNames);
    }

    [Fact]
    public async Task Exports_BeyondTheLimit_AreLeftOutUntilThereIsRoom()
    {
        var names = Enumerable.Range(0, ImportLimits.MaxServices + 2).Select(i => $"s{i:d4}").ToArray();
        await _east.ExportAsync("west", names);
        await _west.DialAsync(_east, _east.WanAddress);
        await _west.UntilAsync("/v1/mesh/check", "2 exports exceed");

        await _east.ExportAsync("west", names[2..]);

        await _west.UntilAsync("/v1/peering/east", $"ACTIVE.*{names[^1]}.*\"OmittedServices\":0");
    }

    private static Task<Reply> RegisterAsync(PeeredMesh mesh, string service, string address) => mesh.PutAsync(
        $"/v1/catalog/register?ns={QualifiedName.NamespaceOf(service)}",
        $$"""
        {"Node":"n{{address}}","Address":"{{address}}","Service":{"Service":"{{QualifiedName.NameOf(service)}}","Port":80,"Tags":["v1"]} }
        """);

    private async Task<string> ResolveAsync(string name) =>
        await _west.Acl.ResolveAsync($"{name}.consul", type: 1) is var response && response[7] > 0
            ? $"{new IPAddress(response[^4..])}"
            : "";
}
