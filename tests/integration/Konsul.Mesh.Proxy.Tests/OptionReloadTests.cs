using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Proxy.Tests;

/// <summary>The configuration file of a running proxy is edited.</summary>
public sealed class OptionReloadTests : IDisposable
{
    private readonly CertFactory _certificates = new();
    private readonly TemporaryFolder _folder = new();
    private readonly TcpListener _app = new(IPAddress.Loopback, 0);

    public OptionReloadTests() => _app.Start();

    public void Dispose()
    {
        _app.Dispose();
        _folder.Dispose();
        _certificates.Dispose();
    }

    [Fact]
    public async Task File_ThatChanges_IsFollowedAndAWrongOneRefused()
    {
        await using var server = await FakeServer.StartAsync(_certificates);
        await WriteAsync("upstream: [api:7001]\ntoken: old");
        await using var proxy = await RunningProxy.StartAsync(
            "--config", _folder.File("proxy.yaml"), "--server", server.Address, "--service", "web", "--service-port", $"{((IPEndPoint)_app.LocalEndpoint).Port}");
        await server.RequestAsync("PUT /v1/agent/service/register", r => r.Token == "old" && Upstreams(r) == "api");

        await WriteAsync("upstream: [api:7001, db:7002]\ntoken: new\ntrusted_hops: 1");
        await server.RequestAsync("PUT /v1/agent/service/register", r => r.Token == "new" && Upstreams(r) == "api db");
        await Eventually.TrueAsync(
            () => proxy.Log.Contains("require a restart: --trusted-hops", StringComparison.Ordinal), () => proxy.Log);

        await WriteAsync("upstream: [api:7001, db:7001]");
        await Eventually.TrueAsync(() => proxy.Log.Contains(
            "keeping the previous configuration: option --upstream uses local port 7001 twice", StringComparison.Ordinal), () => proxy.Log);
        await WriteAsync("token: newer\nupstream: [db:9002\nprotocol: http\n");
        await Eventually.TrueAsync(() => proxy.Log.Contains("proxy.yaml line 2: invalid YAML", StringComparison.Ordinal), () => proxy.Log);
        Assert.DoesNotContain(server.Requests, r => r.Token == "newer");
        Assert.False(proxy.Exit.IsCompleted);
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task RedisOptions_ThatChange_ApplyOnceTheyWork()
    {
        Assert.SkipWhen(RedisProcess.Program is null, "redis-server is not installed.");
        await using var first = await RedisProcess.StartAsync();
        await using var second = await RedisProcess.StartAsync("--requirepass", "right");
        await using var server = await FakeServer.StartAsync(_certificates);
        await WriteAsync($"redis: {first.Address}");
        await using var proxy = await RunningProxy.StartAsync(
            "--config", _folder.File("proxy.yaml"), "--server", server.Address, "--sidecar-for", "web");
        await server.RequestAsync("SIGN");
        await Eventually.HoldsAsync("Redis is up", IsUpAsync);

        await WriteAsync($"redis: {second.Address}\nredis_password: wrong");
        await Eventually.TrueAsync(() => proxy.Log.Contains("WRONGPASS", StringComparison.Ordinal), () => proxy.Log);
        Assert.True(await IsUpAsync());

        await WriteAsync($"redis: {second.Address}\nredis_password: right");
        await Eventually.TrueAsync(() => proxy.Log.Contains($"{second.Address} is available", StringComparison.Ordinal), () => proxy.Log);
        await first.KillAsync();
        await Eventually.HoldsAsync("the second Redis is in use", IsUpAsync);
        Assert.DoesNotContain("require a restart", proxy.Log, StringComparison.Ordinal);

        async Task<bool> IsUpAsync() => (string?)(await proxy.AdminJsonAsync("/ratelimits"))["redis"] == "up";
    }

    private static string Upstreams(FakeRequest registration) =>
        string.Join(' ', registration.Json()["Connect"]!["SidecarService"]!["Proxy"]!["Upstreams"]!.AsArray().Select(u => (string?)u!["DestinationName"]));

    /// <summary>In one step, as mounted files change.</summary>
    private async Task WriteAsync(string text)
    {
        await File.WriteAllTextAsync(_folder.File("new"), text);
        File.Move(_folder.File("new"), _folder.File("proxy.yaml"), overwrite: true);
    }
}
