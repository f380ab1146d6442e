using System.Net;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

/// <summary>Runs alone: on a starved thread pool the servers would take each other for dead.</summary>
[CollectionDefinition(nameof(FailoverTests), DisableParallelization = true)]
[Collection(nameof(FailoverTests))]
public sealed class FailoverTests
{
    private const string Failover = "/v1/operator/failover";

    [Fact]
    public async Task Failover_Unsafe_IsRefusedWithTheReason()
    {
        await using var dc = await Datacenters.StartAsync(3);
        await dc[2].MustPutAsync("/v1/kv/clash", "local");
        await dc[1].MustPutAsync("/v1/kv/clash?global", "global");
        await dc[2].UntilAsync("/v1/kv/clash?raw&global&stale", r => r.Text == "global");
        await dc.UntilRefusedAsync(2, "PUT", $"{Failover}?from=dc1&to=dc2&force&dry-run", "dc1 still responds");
        await dc.UntilRefusedAsync(2, "PUT", $"{Failover}?from=dc3&to=dc2&force", "the primary is dc1, not dc3");
        await dc.UntilRefusedAsync(1, "PUT", $"{Failover}?from=dc1&to=dc1&force", "already the primary");
        await dc.UntilRefusedAsync(2, "DELETE", "/v1/operator/datacenter/dc3", "dc3 still responds");

        await dc.StopAsync(1);
        await dc.StopAsync(3);

        var refused = await dc.FailOverAsync(2);
        AssertRefused(refused, "dc3 is unreachable");
        AssertRefused(refused, "would be overwritten by global keys, such as clash");
        var dryRun = (await dc.FailOverAsync(2, "&force&dry-run")).Json;
        Assert.False(dryRun.GetProperty("Promoted").GetBoolean());
        Assert.Matches("secrets.*database.*AppRole", dryRun.GetProperty("NeverReplicated").GetRawText());
        Assert.Equal("local", (await dc[2].GetAsync("/v1/kv/clash?raw")).Text);
        Assert.Equal(2, (await dc.FailOverAsync(2, "&force")).Json.GetProperty("AcceptedRisks").GetArrayLength());
        Assert.Equal("global", (await dc[2].GetAsync("/v1/kv/clash?raw")).Text);

        // dc3 missed all of it.
        await dc[2].MustPutAsync("/v1/kv/after?global", "1");
        await dc.StartOneAsync(3);
        await dc[3].UntilAsync("/v1/kv/?keys&global&stale", r => r.Text == """["after","clash"]""");
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task Failover_ToASecondaryThatIsBehind_NamesTheBetterOne()
    {
        await using var dc = await Datacenters.StartAsync(3);
        await dc.StopAsync(2);
        var missedFrom = DateTimeOffset.UtcNow;
        await dc[1].MustPutAsync("/v1/kv/late?global", "1");
        await dc[3].UntilAsync("/v1/kv/late?raw&global&stale", r => r.Text == "1");
        await dc.StopAsync(1);
        await dc.StartOneAsync(2);

        await dc.UntilRefusedAsync(2, "PUT", $"{Failover}?from=dc1&to=dc2&dry-run", "promote dc3 instead");
        Assert.True((await dc.FailOverAsync(2, "&dry-run&force")).Json.GetProperty("ReplicatedUntil").GetDateTimeOffset() <= missedFrom);
        Assert.Equal(HttpStatusCode.OK, (await dc.FailOverAsync(3)).Status);
        await dc[2].UntilAsync("/v1/kv/late?raw&global&stale", r => r.Text == "1");
    }

    [Fact]
    public async Task OldPrimary_Returns_ItsFirstWriteGoesToTheNewOne_AndItCanBePromotedAgain()
    {
        await using var dc = await Datacenters.StartAsync(2);
        await dc.StopAsync(1);
        Assert.Equal(HttpStatusCode.OK, (await dc.FailOverAsync(2)).Status);

        await dc.StartOneAsync(1);
        await Eventually.HoldsAsync("a write is accepted", async () =>
            (await dc[1].PutAsync("/v1/kv/first?global", "1")).Status == HttpStatusCode.OK);

        Assert.Equal("1", (await dc[2].GetAsync("/v1/kv/first?raw")).Text);
        await dc[1].UntilAsync("/v1/kv/first?raw&global&stale", r => r.Text == "1");
        await dc.UntilCurrentAsync(1, 2);
        Assert.True(File.Exists(Path.Combine(dc[1].DataDirectory, "fenced-1.snap")));

        await dc.StopAsync(2);
        await Eventually.HoldsAsync("dc1 is promoted", async () =>
            await dc[1].PutAsync($"{Failover}?from=dc2&to=dc1") is { Status: not HttpStatusCode.OK } refused
                ? refused.Text
                : null);
        Assert.Equal("1", (await dc[1].GetAsync("/v1/kv/first?raw")).Text);
    }

    /// <summary>As when it died before it had stored the others. It does not trust the new primary's certificates either.</summary>
    [Fact]
    [Trait("Suite", "long")]
    public async Task OldPrimary_ThatRemembersNoOtherDatacenter_IsFencedWhenOneAsksForItsStatus()
    {
        await using var dc = await Datacenters.StartAsync(2);
        await dc.StopAsync(2);
        await Eventually.HoldsAsync("dc1 forgets dc2", async () =>
            (await dc[1].SendAsync("DELETE", "/v1/operator/datacenter/dc2")).Status == HttpStatusCode.OK);
        await dc.StopAsync(1);
        await dc.StartOneAsync(2);
        var oldRoot = dc[2].Server.State.Ca!.Active.Id;
        Assert.Equal(HttpStatusCode.OK, (await dc.FailOverAsync(2)).Status);
        await Eventually.TrueAsync(() => dc[2].Server.State.Ca!.Active.Id != oldRoot, () => "dc2 has no root of its own yet");
        await dc.StopAsync(2);
        await dc.StartOneAsync(2);

        await dc.StartOneAsync(1);

        var fenced = Path.Combine(dc[1].DataDirectory, "fenced-1.snap");
        await Eventually.TrueAsync(() => File.Exists(fenced), () => "dc1 still takes itself for the primary");
    }

    private static void AssertRefused(Reply reply, string reason)
    {
        Assert.Equal(HttpStatusCode.Conflict, reply.Status);
        Assert.Contains(reason, reply.Text, StringComparison.Ordinal);
    }
}
