using System.Net;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

public sealed class RemoteDiscoveryTests(TwoDatacenters datacenters) : IClassFixture<TwoDatacenters>
{
    private TestServer One => datacenters.Primary;

    private TestServer Two => datacenters.Secondary;

    [Theory]
    [InlineData("health")]
    [InlineData("catalog")]
    public async Task Instances_OfAllOrTheNearest_StartWithTheLocalOnes(string api)
    {
        await RegisterAsync(One, api);
        await UntilFoundAsync("nearest", "dc1");

        await RegisterAsync(Two, api);
        await UntilFoundAsync("nearest", "dc2");
        await UntilFoundAsync("all", "dc2", "dc1");
        Assert.Equal(HttpStatusCode.BadRequest, (await Two.GetAsync($"/v1/{api}/service/{api}?datacenters=some")).Status);

        Task UntilFoundAsync(string mode, params string?[] expected) => Two.UntilAsync(
            $"/v1/{api}/service/{api}?datacenters={mode}",
            r => expected.SequenceEqual(
                r.Json.EnumerateArray().Select(e => (api == "health" ? e.GetProperty("Node") : e).GetProperty("Datacenter").GetString())));
    }

    [Fact]
    public async Task PreparedQuery_WithoutALocalInstance_FailsOverByHttpAndDns()
    {
        await RegisterAsync(Two, "far");
        await One.SendAsync("POST", "/v1/query", """{"Name":"far","Service":{"Service":"far","Failover":{"Datacenters":["dc9","dc2"]}}}""");
        await One.SendAsync(
            "POST", "/v1/query", """{"Name":"tagged","Service":{"Service":"far","Tags":["x"],"Failover":{"NearestN":3}}}""");

        var found = (await One.UntilAsync("/v1/query/far/execute", r => r.Json.GetProperty("Nodes").GetArrayLength() > 0)).Json;
        var none = (await One.UntilAsync("/v1/query/tagged/execute", r => r.Json.GetProperty("Failovers").GetInt32() > 0)).Json;

        Assert.Equal(("dc2", 2), (found.GetProperty("Datacenter").GetString(), found.GetProperty("Failovers").GetInt32()));
        Assert.Equal("dc2", Assert.Single(found.GetProperty("Nodes").EnumerateArray())
            .GetProperty("Node").GetProperty("Datacenter").GetString());
        Assert.Equal((0, 1), (none.GetProperty("Nodes").GetArrayLength(), none.GetProperty("Failovers").GetInt32()));
        await Eventually.HoldsAsync("dc2's is found", async () => await DnsTests.AskAsync(One, "far.query.konsul") == (0, 1));
        await Eventually.HoldsAsync("none is found", async () => await DnsTests.AskAsync(One, "tagged.query.konsul") == (3, 0));
    }

    [Fact]
    public async Task Members_OfTheWan_AreTheServersOfEveryDatacenter()
    {
        var wan = await One.UntilAsync("/v1/agent/members?wan=1", r => r.Json.GetArrayLength() == 2);

        Assert.Equal(["node-1.dc1", "node-2.dc2"], wan.Json.EnumerateArray().Select(m => m.GetProperty("Name").GetString()));
        Assert.Equal(1, (await One.GetAsync("/v1/agent/members")).Json.GetArrayLength());
    }

    private static Task<Reply> RegisterAsync(TestServer server, string service) => server.MustPutAsync(
        "/v1/catalog/register", $$"""{"Node":"n","Address":"10.0.0.1","Service":{"Service":"{{service}}","Port":80} }""");
}
