using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>Three instances of a service behind real sidecars that share budgets in a real Redis.</summary>
public sealed class RateLimitTests : IAsyncLifetime
{
    private readonly int[] _ports = [FreePorts.Next(), FreePorts.Next(), FreePorts.Next()];
    private MeshHarness _mesh = null!;
    private RedisProcess _redis = null!;
    private HttpClient[] _instances = [];

    public async ValueTask InitializeAsync()
    {
        Assert.SkipWhen(RedisProcess.Program is null, "redis-server is not installed.");
        _mesh = await MeshHarness.StartAsync();
        _redis = _mesh.Keep(await RedisProcess.StartAsync());
        await WriteAsync("Kind: proxy-defaults\nName: global\nConfig: {protocol: http}");
        for (var i = 0; i < _ports.Length; i++)
        {
            // A busy machine must not look like a Redis that hangs.
            await _mesh.AddSidecarAsync($"api-{i}", "api", _mesh.Keep(await FakeApp.SayingAsync("api")).Port, "--redis", _redis.Address, "--redis-timeout", "10s");
        }

        await WriteAsync(
            """
            Kind: service-resolver
            Name: api
            Subsets: {i0: {Filter: 'Service.ID == "api-0-sidecar-proxy"'}, i1: {Filter: 'Service.ID == "api-1-sidecar-proxy"'}, i2: {Filter: 'Service.ID == "api-2-sidecar-proxy"'}}
            """);
        await WriteAsync(
            """
            Kind: service-router
            Name: api
            Routes:
            - {Match: {HTTP: {Header: [{Name: x-instance, Exact: "0"}]}}, Destination: {ServiceSubset: i0}}
            - {Match: {HTTP: {Header: [{Name: x-instance, Exact: "1"}]}}, Destination: {ServiceSubset: i1}}
            - {Match: {HTTP: {Header: [{Name: x-instance, Exact: "2"}]}}, Destination: {ServiceSubset: i2}}
            """);
        await _mesh.AddSidecarAsync("web", "web", _mesh.Keep(await FakeApp.SayingAsync("web")).Port, "--upstream", $"api:{_ports[0]}");
        _instances = [.. _ports.Select((_, i) => Client(i))];
        await Eventually.HoldsAsync("all instances answer", async () =>
        {
            var answers = await Task.WhenAll(_instances.Select(i => i.GetAsync("/")));
            return answers.All(a => a.StatusCode == HttpStatusCode.OK);
        });
    }

    public async ValueTask DisposeAsync()
    {
        Array.ForEach(_instances, i => i.Dispose());
        if (_mesh is not null)
        {
            await _mesh.DisposeAsync();
        }
    }

    [Fact]
    public async Task Limit_OfOneServiceWithThreeInstances_IsOneBudget()
    {
        await WriteAsync(
            """
            Kind: rate-limit
            Name: api
            Limits:
            - {Name: probe, Match: {PathPrefix: /probe}, Limit: 1, Window: 1h, Key: ["header:x-instance"], Mode: local}
            - {Name: few, Match: {PathPrefix: /few}, Limit: 30, Window: 1h, Mode: exact}
            - {Name: spare, Match: {PathPrefix: /spare}, Limit: 30, Window: 1h, Mode: exact}
            - {Name: log, Match: {PathPrefix: /log}, Limit: 30, Window: 1h, Mode: sliding-log}
            """);
        await Eventually.HoldsAsync("all instances hold the limits", async () =>
            (await Task.WhenAll(_instances.Select(i => StatusAsync(i, "/probe")))).All(s => s == 429));

        Assert.Equal(30, await PassedAsync("/few", 90));
        Assert.Equal(30, await PassedAsync("/log", 90));

        var admins = _mesh.Sidecars.Where(s => s.Key.StartsWith("api", StringComparison.Ordinal))
            .SelectMany(s => new[] { "--admin-addr", $"127.0.0.1:{s.Value.Ports["admin"]}" }).ToArray();
        Assert.Contains("few", (await Ctl.RunAsync(_mesh, "ratelimit", "list")).Output, StringComparison.Ordinal);
        Assert.Contains("up, ", (await Ctl.RunAsync(_mesh, ["ratelimit", "status", .. admins])).Output, StringComparison.Ordinal);
        await Eventually.HoldsAsync("the refusals of the last seconds are shown", async () =>
        {
            Assert.Equal(0, await PassedAsync("/few", 60));
            var top = (await Ctl.RunAsync(_mesh, ["ratelimit", "top", .. admins])).Output;
            return Regex.Match(top, "api +few +([0-9]+)") is { Success: true } few && int.Parse(few.Groups[1].Value, CultureInfo.InvariantCulture) >= 60 ? null : top;
        });
        Assert.Equal(0, (await Ctl.RunAsync(_mesh, ["ratelimit", "reset", "api", "few", .. admins])).Code);
        Assert.Equal(30, await PassedAsync("/few", 60));

        await _redis.KillAsync();
        Assert.Equal(30, await PassedAsync("/spare", 90));
        Assert.Contains("down", (await Ctl.RunAsync(_mesh, ["ratelimit", "status", .. admins])).Output, StringComparison.Ordinal);
    }

    private HttpClient Client(int instance)
    {
        var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{_ports[0]}") };
        client.DefaultRequestHeaders.Add("x-instance", $"{instance}");
        return client;
    }

    private static async Task<int> StatusAsync(HttpClient instance, string path)
    {
        using var answer = await instance.GetAsync(path);
        return (int)answer.StatusCode;
    }

    private async Task<int> PassedAsync(string path, int requests)
    {
        var statuses = await Task.WhenAll(Enumerable.Range(0, requests).Select(i => StatusAsync(_instances[i % _instances.Length], path)));
        Assert.All(statuses, s => Assert.True(s is 200 or 429, $"{s}"));
        return statuses.Count(s => s == 200);
    }

    private async Task WriteAsync(string entry)
    {
        var file = Path.Combine(_mesh.Folder, $"{Guid.NewGuid()}.yaml");
        await File.WriteAllTextAsync(file, entry);
        var (code, output) = await Ctl.RunAsync(_mesh, "config", "write", file);
        Assert.True(code == 0, output);
    }
}
