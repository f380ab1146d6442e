using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Three servers, one of whose state is corrupted outside the log.</summary>
public sealed class DivergenceTests : IAsyncLifetime
{
    private readonly ThreeServers _cluster = new();

    public ValueTask InitializeAsync() => _cluster.StartAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Suite", "long")]
    public async Task StateOfOneServerDiffers_ItIsNamedAndFenced_AndDoesNotComeBack(bool onLeader)
    {
        await _cluster.WriteAsync(0, "/v1/kv/before");
        var victim = (await _cluster.LeaderAsync() + (onLeader ? 0 : 1)) % 3;
        var harmed = _cluster[victim];

        await HarmAsync(harmed);

        var stopped = await Assert.ThrowsAsync<LogStoppedException>(() => harmed.Server.Failed.WaitAsync(TimeSpan.FromSeconds(60)));
        Assert.Contains("its state diverged from the majority", stopped.Message, StringComparison.Ordinal);
        Assert.Equal(500, (int)(await harmed.GetAsync("/v1/kv/before?stale")).Status);
        await Eventually.HoldsAsync("another server shows the alarm", async () =>
        {
            // A slow server may compare states only after the corrupted one has exited.
            var pages = await Task.WhenAll(_cluster.Running.Where(s => s != harmed).Select(s => s.GetAsync("/metrics")));
            return pages.Any(p => p.Text.Contains("konsul_raft_state_differing{verdict=\"diverged\"} 1\n", StringComparison.Ordinal));
        });
        await _cluster.StopAsync(victim);
        await _cluster.WriteAsync((victim + 1) % 3, "/v1/kv/after");
        var refused = await Assert.ThrowsAsync<StartupException>(() => _cluster.StartAsync(victim));
        Assert.Equal(ExitCode.BadFile, refused.ExitCode);
        Assert.Contains("is fenced", refused.Message, StringComparison.Ordinal);
        Assert.NotNull(FenceFile.Read(_cluster.DirectoryOf(victim)));
    }

    [Fact]
    public async Task StatesDifferWithoutAMajority_RaisesAnAlarmAndStopsNoServer()
    {
        await _cluster.WriteAsync(0, "/v1/kv/before");
        var leader = await _cluster.LeaderAsync();
        await _cluster.StopAsync((leader + 2) % 3);
        var harmed = _cluster[(leader + 1) % 3];

        await HarmAsync(harmed);

        await Eventually.HoldsAsync("both differ, as both see it", async () =>
            (await harmed.GetAsync("/metrics")).Text.Contains("konsul_raft_state_differing{verdict=\"disputed\"} 2\n", StringComparison.Ordinal)
            && (await _cluster[leader].GetAsync("/metrics")).Text.Contains("konsul_raft_state_differing{verdict=\"disputed\"} 2\n", StringComparison.Ordinal));
        var isHealthy = await HealthByAddressAsync();
        Assert.False(isHealthy[_cluster.AddressOf(leader)]);
        Assert.False(isHealthy[_cluster.AddressOf((leader + 1) % 3)]);

        // The stopped server counts as healthy until it has been silent for the last-contact threshold.
        await Eventually.HoldsAsync("no server is healthy", async () => !(await HealthByAddressAsync()).ContainsValue(true));
        Assert.False(harmed.Server.Failed.IsCompleted);

        async Task<Dictionary<string, bool>> HealthByAddressAsync()
        {
            var health = await _cluster[await _cluster.LeaderAsync()].GetAsync("/v1/operator/autopilot/health");
            Assert.Equal(429, (int)health.Status);
            using var body = JsonDocument.Parse(health.Text);
            return body.RootElement.GetProperty("Servers").EnumerateArray()
                .ToDictionary(s => s.GetProperty("Address").GetString()!, s => s.GetProperty("Healthy").GetBoolean());
        }
    }

    [Fact]
    public async Task StatesEqual_AreSeenToBeEqual()
    {
        await _cluster.WriteAsync(0, "/v1/kv/x");
        var index = (await _cluster[0].GetAsync("/v1/kv/x")).Index;

        foreach (var i in Enumerable.Range(0, 3))
        {
            await Eventually.HoldsAsync("the states were compared beyond the write", async () =>
                Regex.Match((await _cluster[i].GetAsync("/metrics")).Text, "konsul_raft_state_agreed_index ([0-9]+)\n") is { Success: true } found
                && ulong.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture) >= index);
            Assert.Contains("konsul_raft_state_differing{verdict=\"diverged\"} 0\n", (await _cluster[i].GetAsync("/metrics")).Text, StringComparison.Ordinal);
        }
    }

    /// <summary>Runs on the apply thread after the next write, because the state has a single writer.</summary>
    private async Task HarmAsync(TestServer server)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Server.Store.Changed += Harm;
        await Eventually.HoldsAsync("the next write is made", async () => (await server.PutAsync("/v1/kv/next", "x")).Status == System.Net.HttpStatusCode.OK);
        await done.Task.WaitAsync(Eventually.DefaultTimeout);

        void Harm(StateChange change)
        {
            server.Server.Store.Changed -= Harm;
            server.Server.Store.Apply(change.After.Index, CommandCodec.Encode(new KvSet { Key = "before", Value = "wrong"u8.ToArray() }));
            done.SetResult();
        }
    }
}
