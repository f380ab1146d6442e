using System.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Three servers whose leader goes in each stage of a rotation: the next one goes on, and all of them end with the same root.</summary>
public sealed class RotationClusterTests : IAsyncLifetime
{
    private const string Rotation = "/v1/connect/ca/rotation";
    private const string Roots = "/v1/connect/ca/roots?stale";
    private readonly ThreeServers _cluster = new();

    /// <summary>How long a new root waits for servers that have not acknowledged it.</summary>
    private TimeSpan _publishWait = TimeSpan.FromSeconds(6);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    [Trait("Suite", "long")]
    public async Task LeaderStops_InEachStage_TheNextOneFinishes()
    {
        await StartAsync();
        var leader = await _cluster.LeaderAsync();
        var follower = (leader + 1) % 3;
        var reply = await _cluster[follower].MustPutAsync(Rotation);
        var next = reply.Json.GetProperty("RootID").GetString()!;
        await RestartAsync(leader);

        // The one that is away has not taken the root: the others wait for it, and it is back in time.
        await UntilAllAsync(r => r.GetProperty("ActiveRootID").GetString() == next);
        await RestartAsync(await _cluster.LeaderAsync());
        await UntilAllAsync(r => r.GetProperty("Roots").GetArrayLength() == 1 && r.GetProperty("ActiveRootID").GetString() == next);

        await _cluster.WriteAsync(leader, "/v1/kv/after");
        await Eventually.HoldsAsync("every server shows a leaf of the new root", async () =>
        {
            var shown = await Task.WhenAll(_cluster.Running.Select(RotationTests.ShownIssuerAsync));
            return shown.Distinct().Count() == 1;
        });
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task ServerAway_DoesNotHoldUpTheRotationForEver_AndFollowsWhenItIsBack()
    {
        _publishWait = TimeSpan.FromSeconds(15);
        await StartAsync();
        var away = (await _cluster.LeaderAsync() + 1) % 3;
        var other = (away + 1) % 3;
        await _cluster.StopAsync(away);

        var next = (await _cluster[other].MustPutAsync(Rotation)).Json.GetProperty("RootID").GetString()!;
        await _cluster[other].UntilAsync(Rotation, r => r.Json.GetProperty("Publishing").GetProperty("ServersBehind").GetInt32() == 1);
        await UntilAllAsync(r => r.GetProperty("Roots").GetArrayLength() == 1 && r.GetProperty("ActiveRootID").GetString() == next);

        await StartAsync(away);
        await UntilAllAsync(r => r.GetProperty("ActiveRootID").GetString() == next);
        await _cluster.WriteAsync(away, "/v1/kv/after");
    }

    [Fact]
    public async Task Begun_OnTwoServersAtOnce_OneRotationTakesPlace()
    {
        // A stopped server delays the root's acknowledgment; otherwise a second rotation could follow the first.
        _publishWait = TimeSpan.FromMinutes(10);
        await StartAsync();
        await _cluster.StopAsync(2);

        var replies = await Task.WhenAll(_cluster.Running.Select(s => s.PutAsync(Rotation)));

        Assert.Single(replies, r => r.Status == HttpStatusCode.OK);
        Assert.All(replies.Where(r => r.Status != HttpStatusCode.OK), r => Assert.Equal(HttpStatusCode.Conflict, r.Status));
        await UntilAllAsync(r => r.GetProperty("Roots").GetArrayLength() == 2);
    }

    private Task StartAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(StartAsync));

    private Task<TestServer> StartAsync(int server) => _cluster.StartAsync(server, s => s with
    {
        Ca = s.Ca with { LeafTtl = TimeSpan.FromSeconds(10), Skew = TimeSpan.FromSeconds(1), PublishWait = _publishWait },
    });

    private async Task RestartAsync(int server)
    {
        await _cluster.StopAsync(server);
        await _cluster.LeaderAsync();
        await StartAsync(server);
    }

    private async Task UntilAllAsync(Func<System.Text.Json.JsonElement, bool> satisfied)
    {
        foreach (var server in _cluster.Running.ToList())
        {
            await Eventually.HoldsAsync("the roots are as expected", async () =>
            {
                var roots = await server.GetAsync(Roots);
                return roots.Status == HttpStatusCode.OK && satisfied(roots.Json) ? null : roots.Text;
            }, TimeSpan.FromMinutes(1));
        }
    }
}
