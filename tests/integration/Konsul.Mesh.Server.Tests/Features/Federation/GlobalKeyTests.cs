using System.Net;
using System.Text;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

public sealed class GlobalKeyTests(TwoDatacenters datacenters) : IClassFixture<TwoDatacenters>
{
    private TestServer One => datacenters.Primary;

    private TestServer Two => datacenters.Secondary;

    [Fact]
    public async Task RandomWrites_InEitherDatacenter_LeaveTheSameKeysInBoth()
    {
        var (random, expected) = (new Random(26), new SortedDictionary<string, string>(StringComparer.Ordinal));
        for (var i = 0; i < 150; i++)
        {
            var (server, key) = (random.Next(2) == 0 ? One : Two, $"random/{random.Next(3)}/ü {random.Next(4)}");
            var action = random.Next(10);
            if (action < 6)
            {
                await server.MustPutAsync($"/v1/kv/{key}?global", expected[key] = $"{i}");
                continue;
            }

            var prefix = action < 9 ? key : key[..9];
            await server.SendAsync("DELETE", $"/v1/kv/{prefix}?global&recurse");
            expected.Keys.Where(k => k.StartsWith(prefix, StringComparison.Ordinal)).ToList().ForEach(k => expected.Remove(k));
        }

        Assert.NotEmpty(expected);
        await Two.UntilAsync("/v1/kv/random/?recurse&global&stale", r => r.Status == HttpStatusCode.OK && Pairs(r).SequenceEqual(expected));
        Assert.Equal(expected, Pairs(await One.GetAsync("/v1/kv/random/?recurse")));

        static IEnumerable<KeyValuePair<string, string>> Pairs(Reply reply) => reply.Json.EnumerateArray().Select(e => KeyValuePair.Create(
            e.GetProperty("Key").GetString()!, Encoding.UTF8.GetString(e.GetProperty("Value").GetBytesFromBase64())));
    }

    [Fact]
    public async Task Copies_AndLocalKeysOfTheSameName_StayApart()
    {
        await Two.MustPutAsync("/v1/kv/apart/a", "of dc2");
        await One.MustPutAsync("/v1/kv/apart/local", "of dc1");
        await Two.MustPutAsync("/v1/kv/apart/a?global&ns=prod&flags=7", "of prod");
        await Two.MustPutAsync("/v1/txn?global", """[{"KV":{"Verb":"set","Key":"imported","Namespace":"prod","Value":"eA=="}}]""");
        await Two.UntilAsync("/v1/kv/imported?raw&global&stale&ns=prod", r => r.Text == "x");
        await Two.MustPutAsync("/v1/txn?global", """[{"KV":{"Verb":"set","Key":"apart/a","Value":"Z2xvYmFs"}}]""");

        await Two.UntilAsync("/v1/kv/apart/a?raw&global&stale", r => r.Text == "global");
        var inProd = Assert.Single((await Two.GetAsync("/v1/kv/apart/a?global&stale&ns=prod")).Json.EnumerateArray());
        Assert.Equal((7, "prod"), (inProd.GetProperty("Flags").GetInt32(), inProd.GetProperty("Namespace").GetString()));
        Assert.Equal("""["apart/a"]""", (await Two.GetAsync("/v1/kv/apart/?keys&global&stale")).Text);
        Assert.Equal("of dc2", (await Two.GetAsync("/v1/kv/apart/a?raw")).Text);
        foreach (var path in new[] { "/v1/kv/?keys", "/v1/kv/?recurse", "/v1/namespaces" })
            Assert.DoesNotContain("reserved", (await Two.GetAsync(path)).Text + (await One.GetAsync(path)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Write_ThatFailsItsCheck_DoesNotMakeALocalKeyGlobal()
    {
        await One.MustPutAsync("/v1/kv/checked/private", "1");

        Assert.Equal("false", (await Two.MustPutAsync("/v1/kv/checked/private?global&cas=0", "2")).Text);
        var sessions = new List<string?>();
        while (sessions.Count < 2)
            sessions.Add((await One.MustPutAsync("/v1/session/create")).Json.GetProperty("ID").GetString());
        Assert.Equal("true", (await One.MustPutAsync($"/v1/kv/checked/private?acquire={sessions[0]}")).Text);
        Assert.Equal("false", (await Two.MustPutAsync($"/v1/kv/checked/private?global&acquire={sessions[1]}")).Text);
        await One.MustPutAsync("/v1/kv/checked/later?global", "3");

        var keys = await Two.UntilAsync("/v1/kv/checked/?keys&global&stale", r => r.Status == HttpStatusCode.OK);
        Assert.Equal("""["checked/later"]""", keys.Text);
    }

    [Fact]
    public async Task BlockingQuery_OnACopy_WakesWhenItIsReplicated()
    {
        await One.MustPutAsync("/v1/kv/watched?global", "1");
        var first = await Two.UntilAsync("/v1/kv/watched?raw&global&stale", r => r.Text == "1");

        var waiting = Two.GetAsync($"/v1/kv/watched?raw&global&stale&index={first.Index}&wait=50s");
        await One.MustPutAsync("/v1/kv/watched?global", "2");

        Assert.Equal("2", (await waiting).Text);
    }

    [Theory]
    [InlineData("/v1/kv/a?ns=konsul.reserved.system", "x")]
    [InlineData("/v1/txn", """[{"KV":{"Verb":"set","Key":"a","Namespace":"konsul.reserved.system"}}]""")]
    public async Task ReservedNamespace_IsRefused(string path, string body)
    {
        var reply = await One.PutAsync(path, body);

        Assert.Equal(HttpStatusCode.BadRequest, reply.Status);
        Assert.Contains("reserved", reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task PrimaryDown_CopiesSurviveARestart_UntilTheLagLimitRefusesThem()
    {
        await using var dc = await Datacenters.StartAsync(2);
        await dc[1].MustPutAsync("/v1/kv/motd?global", "hello");
        await dc[2].UntilAsync("/v1/kv/motd?raw&global&stale", r => r.Text == "hello");

        await dc.StopAsync(1);
        await dc.StopAsync(2);
        await dc.StartOneAsync(2);

        var copy = await dc[2].GetAsync("/v1/kv/motd?raw&global");
        Assert.Equal("hello", copy.Text);
        Assert.Contains("dc1 is unavailable", copy.Headers["X-Konsul-Warning"], StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.InternalServerError, (await dc[2].PutAsync("/v1/kv/motd?global", "lost")).Status);
        await dc[2].MustPutAsync("/v1/operator/replication?lag-limit=2s&refuse-stale-reads");
        await Eventually.HoldsAsync(
            "the copy is refused", async () => (await dc[2].GetAsync("/v1/kv/motd?global")).Status == HttpStatusCode.ServiceUnavailable);
    }

    [Theory]
    [InlineData("lag-limit=1s", "at least 2s")]
    [InlineData("lag-limit=soon", "must be a duration")]
    [InlineData("refuse-stale-reads=perhaps", "must be true or false")]
    [InlineData("source=dc3", "always the primary")]
    [InlineData("dc=dc1", "is the primary datacenter")]
    public async Task Configure_BadValue_IsRefusedWithTheReason(string query, string expected)
    {
        var reply = await Two.PutAsync($"/v1/operator/replication?{query}");

        Assert.Equal(HttpStatusCode.BadRequest, reply.Status);
        Assert.Contains(expected, reply.Text, StringComparison.Ordinal);
    }
}
