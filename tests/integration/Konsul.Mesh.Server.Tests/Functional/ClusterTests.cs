using System.Text.Json;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Log;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Three servers in this process on real ports and directories.</summary>
public sealed class ClusterTests : IAsyncLifetime
{
    private readonly ThreeServers _cluster = new();

    public ValueTask InitializeAsync() => _cluster.StartAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Write_AtAnyServer_IsReadAtEveryOther()
    {
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal("true", (await _cluster[i].PutAsync($"/v1/kv/from-{i}", $"{i}")).Text);
            for (var j = 0; j < 3; j++)
            {
                var read = await _cluster[j].GetAsync($"/v1/kv/from-{i}?raw");
                Assert.Equal((200, $"{i}"), ((int)read.Status, read.Text));
            }
        }

        await Eventually.HoldsAsync("all name the same leader", async () =>
        {
            var named = await Task.WhenAll(_cluster.Running.Select(async s => (await s.GetAsync("/v1/status/leader")).Text));
            return named.Distinct().Count() == 1 && named[0].Length > 2 ? null : string.Join(' ', named);
        });
        using var peers = JsonDocument.Parse((await _cluster[0].GetAsync("/v1/status/peers")).Text);
        Assert.Equal(Enumerable.Range(0, 3).Select(_cluster.AddressOf).Order(), peers.RootElement.EnumerateArray().Select(p => p.GetString()).Order());
    }

    [Fact]
    public async Task LeaderStops_OthersGoOn_AndItCatchesUpWhenItIsBack()
    {
        await _cluster[0].MustPutAsync("/v1/kv/before", "1");
        var leader = await _cluster.LeaderAsync();
        var other = (leader + 1) % 3;
        await _cluster[leader].Server.DrainAsync();
        await _cluster.StopAsync(leader);

        await _cluster.WriteAsync(other, "/v1/kv/meanwhile");
        await _cluster.StartAsync(leader);

        Assert.Equal("1", (await _cluster[leader].GetAsync("/v1/kv/before?raw")).Text);
        Assert.Equal("x", (await _cluster[leader].GetAsync("/v1/kv/meanwhile?raw")).Text);
    }

    [Fact]
    public async Task TransferLeader_ByAFollower_MovesItThere()
    {
        // One that does not take over in time, or another one that leads meanwhile, is chosen again.
        await Eventually.HoldsAsync("the chosen one leads", async () =>
        {
            var leader = await _cluster.LeaderAsync();
            var target = (leader + 1) % 3;
            var moved = await _cluster[(leader + 2) % 3].SendAsync("POST", $"/v1/operator/raft/transfer-leader?id={await _cluster.IdOfAsync(target)}");
            return ((int)moved.Status, moved.Text) == (200, "{\"Success\":true}") && await _cluster.LeaderAsync() == target ? null : moved.Text;
        });
    }

    [Fact]
    public async Task RemovePeer_LearnsOfItAndStops_IsRefusedByNameAndComesBackOnlyAnew()
    {
        var leader = await _cluster.LeaderAsync();
        var victim = (leader + 1) % 3;

        await _cluster.ChangeMembersAsync((leader + 2) % 3, "DELETE", $"peer?address={_cluster.AddressOf(victim)}");

        await Eventually.HoldsAsync("two are left", async () => (await _cluster.MembersAsync(leader)).Count == 2);
        var stopped = await Assert.ThrowsAsync<LogStoppedException>(() => _cluster[victim].Server.Failed.WaitAsync(Limit));
        Assert.Contains("was removed from the cluster", stopped.Message, StringComparison.Ordinal);
        await _cluster.StopAsync(victim);
        await _cluster.WriteAsync(leader, "/v1/kv/after");

        var refused = await Assert.ThrowsAsync<StartupException>(() => _cluster.StartAsync(victim).WaitAsync(Limit));
        Assert.Equal(ExitCode.BadFile, refused.ExitCode);
        Assert.Contains("was removed from the cluster", refused.Message, StringComparison.Ordinal);
        _cluster.Wipe(victim);
        await _cluster.StartAsync(victim);
        Assert.Equal("x", (await _cluster[victim].GetAsync("/v1/kv/after?raw")).Text);
    }

    [Fact]
    public async Task Join_WithAnExistingMembersId_IsRefusedByName()
    {
        await _cluster.CaughtUpAsync();
        var victim = (await _cluster.LeaderAsync() + 1) % 3;
        await _cluster.StopAsync(victim);

        // It has lost the log with its votes, and kept the file with its id.
        Directory.Delete(Path.Combine(_cluster.DirectoryOf(victim), "raft"), recursive: true);
        File.Delete(Path.Combine(_cluster.DirectoryOf(victim), "raft.founding"));

        var refused = await Assert.ThrowsAsync<StartupException>(() => _cluster.StartAsync(victim).WaitAsync(Limit));

        Assert.Equal(ExitCode.BadFile, refused.ExitCode);
        Assert.Contains("is already a cluster member", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RemovePeer_NotAMember_IsRefusedByName()
    {
        var none = await _cluster[0].SendAsync("DELETE", "/v1/operator/raft/peer");
        var malformed = await _cluster[0].SendAsync("DELETE", "/v1/operator/raft/peer?id=xyz");
        var unknown = await _cluster[0].SendAsync("DELETE", "/v1/operator/raft/peer?id=00000000000000ff");

        Assert.Equal((400, 400), ((int)none.Status, (int)malformed.Status));
        Assert.Equal((500, "id \"00000000000000ff\" was not found in the Raft configuration"), ((int)unknown.Status, unknown.Text));
    }

    [Fact]
    public async Task RemovePeer_TheLeaderByItself_HandsOverFirst()
    {
        var leader = await _cluster.LeaderAsync();

        await _cluster.ChangeMembersAsync(leader, "DELETE", $"peer?id={await _cluster.IdOfAsync(leader)}");

        await Assert.ThrowsAsync<LogStoppedException>(() => _cluster[leader].Server.Failed.WaitAsync(Limit));
        await _cluster.StopAsync(leader);
        await _cluster.WriteAsync((leader + 1) % 3, "/v1/kv/after");
        Assert.NotEqual(leader, await _cluster.LeaderAsync());
        await _cluster[(leader + 1) % 3].UntilAsync("/v1/catalog/nodes", reply => reply.Json.GetArrayLength() == 2);
    }

    [Fact]
    public async Task ReplacePeer_WithALearner_PromotesItImmediately()
    {
        await _cluster[0].MustPutAsync("/v1/operator/autopilot/configuration", """{"ServerStabilizationTime":"1h"}""");
        var fourth = await _cluster.AddAsync();
        var leader = await _cluster.LeaderAsync();
        var (old, successor) = (await _cluster.IdOfAsync((leader + 1) % 3), await _cluster.IdOfAsync(fourth));

        await _cluster.ChangeMembersAsync((leader + 2) % 3, "PUT", $"replace-peer?id={old}&with={successor}");

        await Eventually.HoldsAsync("it votes, and the other one is gone", async () =>
        {
            var members = await _cluster.MembersAsync(leader);
            return members.Count == 3 && members.TrueForAll(m => m.GetProperty("Voter").GetBoolean()) && members.Exists(m => m.GetProperty("ID").GetString() == successor);
        });
        await Assert.ThrowsAsync<LogStoppedException>(() => _cluster[(leader + 1) % 3].Server.Failed.WaitAsync(Limit));
        var again = await _cluster[leader].PutAsync($"/v1/operator/raft/replace-peer?id={successor}&with={successor}");
        Assert.Equal(400, (int)again.Status);
    }

    [Fact]
    public async Task RemovePeer_Learner_IsRemoved()
    {
        await _cluster[0].MustPutAsync("/v1/operator/autopilot/configuration", """{"ServerStabilizationTime":"1h"}""");
        var fourth = await _cluster.AddAsync();

        await _cluster.ChangeMembersAsync(0, "DELETE", $"peer?id={await _cluster.IdOfAsync(fourth)}");

        await Assert.ThrowsAsync<LogStoppedException>(() => _cluster[fourth].Server.Failed.WaitAsync(Limit));
    }

    [Fact]
    public async Task AutopilotHealth_AskedAtAFollower_IsTheLeadersVerdict()
    {
        await CountAsHealthyForLongAsync();
        await Eventually.HoldsAsync("a follower tells what the leader finds", async () =>
        {
            var leader = await _cluster.LeaderAsync();
            var health = await _cluster[(leader + 1) % 3].GetAsync(Health);
            var servers = health.Json.GetProperty("Servers").EnumerateArray().ToList();
            return health.Status == System.Net.HttpStatusCode.OK
                && (health.Json.GetProperty("FailureTolerance").GetInt32(), servers.Count) == (1, 3)
                && servers.Single(s => s.GetProperty("Leader").GetBoolean()).GetProperty("Name").GetString() == $"node-{leader}"
                && servers.TrueForAll(s => s.GetProperty("LastIndex").GetUInt64() > 0)
                ? null
                : $"{leader} leads, {health.Text}";
        });
    }

    [Fact]
    public async Task Snapshot_SavedAndRestored_BringsEveryServerBackToIt()
    {
        await _cluster[0].MustPutAsync("/v1/kv/kept", "old");
        var archive = await _cluster[1].Client.GetByteArrayAsync(new Uri("/v1/snapshot", UriKind.Relative));
        await _cluster[0].MustPutAsync("/v1/kv/kept", "new");
        await _cluster[0].MustPutAsync("/v1/kv/later", "x");

        using var body = new ByteArrayContent(archive);
        using var answer = await _cluster[2].Client.PutAsync(new Uri("/v1/snapshot", UriKind.Relative), body);

        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
        foreach (var server in _cluster.Running)
        {
            Assert.Equal("old", (await server.GetAsync("/v1/kv/kept?raw")).Text);
            Assert.Equal(404, (int)(await server.GetAsync("/v1/kv/later")).Status);
        }

        archive[archive.Length / 2] ^= 0x40;
        using var damaged = new ByteArrayContent(archive);
        using var refused = await _cluster[0].Client.PutAsync(new Uri("/v1/snapshot", UriKind.Relative), damaged);
        Assert.Equal(400, (int)refused.StatusCode);
        Assert.StartsWith("The snapshot was rejected and nothing was restored", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AutopilotHealth_ThreeServers_TolerateOne()
    {
        await CountAsHealthyForLongAsync();

        var health = (await _cluster[await _cluster.LeaderAsync()].UntilAsync(Health, r => r.Status == System.Net.HttpStatusCode.OK)).Json;

        Assert.Equal(1, health.GetProperty("FailureTolerance").GetInt32());
        Assert.Equal(3, health.GetProperty("Servers").GetArrayLength());
    }

    [Fact]
    public async Task AskedAtAnyServer_HealthProgressAndProxies_AreTheWholeClusters()
    {
        const string Pair = """{"Name":"web","ID":"web","Port":1,"Connect":{"SidecarService":{}}}""";
        await CountAsHealthyForLongAsync();
        var leader = await _cluster.LeaderAsync();
        var (near, far) = ((leader + 1) % 3, (leader + 2) % 3);
        await _cluster[near].MustPutAsync("/v1/agent/service/register", Pair);
        using var channel = GrpcTests.Dial(_cluster[near]);
        using var call = new Wire.V1.Discovery.DiscoveryClient(channel).StreamDeltas();
        await call.RequestStream.WriteAsync(new Wire.V1.DeltaRequest
        {
            Node = new Wire.V1.ProxyNode { ProxyId = "web-sidecar-proxy" },
            Type = Wire.V1.ResourceType.Listener,
            Subscribe = { "*" },
        });
        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None));

        // A server that does not answer the one that asks it within 2 s is left out.
        var proxies = await _cluster[far].UntilAsync("/v1/mesh/proxies", r => r.Json.GetArrayLength() > 0);
        var one = await _cluster[far].UntilAsync("/v1/mesh/proxies?proxy=web-sidecar-proxy", r => r.Json.GetArrayLength() > 0);

        Assert.Equal("web-sidecar-proxy", Assert.Single(proxies.Json.EnumerateArray()).GetProperty("ProxyID").GetString());
        Assert.Contains("\"Versions\":{\"inbound\":", Assert.Single(one.Json.EnumerateArray()).GetRawText(), StringComparison.Ordinal);
        foreach (var i in Enumerable.Range(0, 3))
        {
            await _cluster[i].UntilAsync(Health, r => r.Status == System.Net.HttpStatusCode.OK);
            await Eventually.HoldsAsync("the server knows how far each one is", async () =>
                (await _cluster.MembersAsync(i)).TrueForAll(s => s.GetProperty("LastIndex").GetUInt64() > 0));
        }
    }

    private const string Health = "/v1/operator/autopilot/health";
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>200 ms without word of a server are common on a busy machine.</summary>
    private Task CountAsHealthyForLongAsync() =>
        _cluster[0].MustPutAsync("/v1/operator/autopilot/configuration", """{"LastContactThreshold":"30s"}""");
}
