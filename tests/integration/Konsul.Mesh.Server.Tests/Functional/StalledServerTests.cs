using System.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>What each API says while the disk of one of three servers is frozen, and afterwards.</summary>
public sealed class StalledServerTests : IAsyncDisposable
{
    private readonly ThreeServers _cluster = new();
    private readonly ManualResetEventSlim[] _thawed = [new(true), new(true), new(true)];

    public async ValueTask DisposeAsync()
    {
        Array.ForEach(_thawed, disk => disk.Set());
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task LeaderDiskFreezes_ItStepsDownAndIsNamed_AndRecoversWithoutARestart()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(StartAsync));
        var frozen = await _cluster.LeaderAsync();
        var other = (frozen + 1) % 3;

        _thawed[frozen].Reset();
        await _cluster.WriteAsync(other, "/v1/kv/during");

        await Eventually.TrueAsync(() => !_cluster[frozen].Parts.Readiness.IsReady, () => "it is still ready");
        await _cluster[other].UntilAsync("/v1/status/leader", r => r.Text.Length > 2 && !r.Text.Contains(_cluster.AddressOf(frozen)));
        Assert.Equal("\"\"", (await _cluster[frozen].GetAsync("/v1/status/leader")).Text);
        Assert.Contains("Raft log does not respond", (await _cluster[frozen].PutAsync("/v1/kv/refused", "x")).Text);
        Assert.Contains("konsul_server_stalled 1", (await _cluster[frozen].GetAsync("/metrics")).Text);
        await _cluster[other].UntilAsync("/v1/operator/autopilot/health", r => r.Status == HttpStatusCode.TooManyRequests);
        foreach (var asked in new[] { frozen, other })
        {
            // On a busy machine a server may miss one round of reports, and is then taken for unreachable.
            var check = await _cluster[asked].UntilAsync(
                "/v1/mesh/check", r => r.Text.Contains("cannot keep its log") && !r.Text.Contains("is unreachable"));
            Assert.False(check.Json.GetProperty("Success").GetBoolean());
            Assert.Contains($"The data disk at {_cluster.DirectoryOf(frozen)} has not completed a write", check.Text);
            Assert.DoesNotContain("remove-peer", check.Text);
        }

        _thawed[frozen].Set();

        await Eventually.TrueAsync(() => _cluster[frozen].Parts.Readiness.IsReady, () => "it is still unready");
        await _cluster.WriteAsync(frozen, "/v1/kv/after");
        await _cluster[frozen].UntilAsync("/v1/mesh/check", r => r.Json.GetProperty("Success").GetBoolean());
    }

    private Task<TestServer> StartAsync(int server) => _cluster.StartAsync(server, settings => settings with
    {
        TuneLog = log => settings.TuneLog(log with { Storage = log.Storage with { OnSync = _ => _thawed[server].Wait() } }),
    });
}
