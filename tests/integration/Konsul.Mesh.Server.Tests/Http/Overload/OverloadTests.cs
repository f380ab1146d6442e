using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Server.Tests.Http.Overload;

/// <summary>A real server on a clock that stands still, so that no timeout can free anything.</summary>
public sealed class OverloadTests
{
    private const int StalledClients = TurnQueue.MaxTurns + 32;

    private static readonly HostPort AnyPort = new("127.0.0.1", 0);

    private readonly ManualTimeProvider _time = new();
    private readonly ManualPool _probes = new();
    private readonly ManualPool _turns = new();
    private volatile bool _isPoolStuck;

    [Theory]
    [InlineData(0)]
    [InlineData(50)]
    [InlineData(100)]
    public async Task Handshake_ManyOthersAreNeverFinished_CompletesOnEveryTlsPort(int helloPercent)
    {
        await using var server = await TestServer.StartAsync(
            _time, change: s => s with { Https = new HttpsSettings(AnyPort), Wan = AnyPort });
        foreach (var port in new[] { server.Server.GrpcPort, server.Server.HttpsPort, server.Server.WanPort })
        {
            using var stalled = new StalledTlsClients();
            await stalled.OpenAsync(port, StalledClients, helloPercent);
            var expected = helloPercent == 100 ? StalledClients : 0;
            await Eventually.TrueAsync(() => stalled.WithServerHello == expected, () => $"{stalled.WithServerHello} got a ServerHello");

            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, port);
            await using var tls = new SslStream(client.GetStream(), false, (_, certificate, _, _) => certificate is not null);
            await tls.AuthenticateAsClientAsync("localhost").WaitAsync(Eventually.DefaultTimeout);

            Assert.True(tls.IsAuthenticated);
        }
    }

    [Fact]
    public async Task Read_PoolHasAStandingQueue_WaitsForItsTurnWhileWritesAndOperatorsDoNot()
    {
        await using var server = await StartOverloadedAsync();
        var read = server.GetAsync("/v1/kv/a?raw");
        await Eventually.TrueAsync(() => _turns.Count == 1, () => "the read does not wait");

        await server.MustPutAsync("/v1/kv/a", "1");
        string[] exempt = ["/health/ready", "/metrics", "/v1/status/leader", "/v1/operator/raft/configuration", "/v1/mesh/check"];
        foreach (var path in exempt)
            Assert.Equal(HttpStatusCode.OK, (await server.GetAsync(path)).Status);
        Assert.False(read.IsCompleted);

        _turns.RunRound();
        Assert.Equal("1", (await read).Text);
    }

    [Fact]
    public async Task Read_GetsNoTurn_IsRefusedWithARetryDelayUntilThePoolRecovers()
    {
        await using var server = await StartOverloadedAsync();
        var read = server.GetAsync("/v1/kv/a");
        await Eventually.TrueAsync(() => _turns.Count == 1, () => "the read does not wait");

        await _time.FireAsync(LoadShedder.MaxReadWait);

        var refusal = await read;
        Assert.Equal((HttpStatusCode.TooManyRequests, "1"), (refusal.Status, refusal.Headers["Retry-After"]));
        Assert.Matches("konsul_overload_shed_total{.*work=\"read\".*} 1", (await server.GetAsync("/metrics")).Text);
        _probes.RunRound();
        _probes.RunRound();
        Assert.Equal(HttpStatusCode.NotFound, (await server.GetAsync("/v1/kv/a")).Status);
    }

    [Fact]
    public async Task Check_ServerShedsLoadForSeconds_NamesItForAMinute()
    {
        await using var server = await StartOverloadedAsync();
        for (var second = 0; second <= SheddingRecord.Sustained.TotalSeconds; second++)
        {
            Assert.DoesNotContain("node-1", await LoadCheckAsync(server), StringComparison.Ordinal);
            var read = server.GetAsync("/v1/kv/a");
            await Eventually.TrueAsync(() => _turns.Count == 1, () => "the read does not wait");
            _time.Advance(TimeSpan.FromSeconds(1));
            _turns.RunRound();
            await read;
        }

        var check = await LoadCheckAsync(server);
        Assert.Contains("node-1", check, StringComparison.Ordinal);
        Assert.Contains("short of CPU", check, StringComparison.Ordinal);
        _time.Advance(SheddingRecord.Remembered);
        Assert.DoesNotContain("node-1", await LoadCheckAsync(server), StringComparison.Ordinal);
    }

    private static async Task<string> LoadCheckAsync(TestServer server)
    {
        var checks = (await server.GetAsync("/v1/mesh/check")).Json.GetProperty("Checks").EnumerateArray();
        return checks.Single(check => check.GetProperty("ID").GetString() == "server-load").GetRawText();
    }

    private async Task<TestServer> StartOverloadedAsync()
    {
        var pool = new PoolAccess(_probes.Schedule, work => (_isPoolStuck ? _turns.Schedule : PoolAccess.Shared.ScheduleTurn)(work));
        var server = await TestServer.StartAsync(_time, around: parts => parts with { Pool = pool });
        await server.GetAsync("/v1/kv/a");
        _time.Advance(PoolDelay.Period);
        _probes.RunRound();
        _time.Advance(PoolDelay.Period);
        _isPoolStuck = true;
        return server;
    }
}
