using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Tests;

public sealed class RevisionNamesTests : IDisposable
{
    private const string Metric = "konsul_proxy_config_revision_info";

    private readonly CertFactory _certificates = new();
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Name_WithSpecialCharacters_StaysTextInTheMetricsLogAndPage()
    {
        await using var server = await StartServerAsync("v2 \"größer\" \\ {0}\nx");
        await using var proxy = await StartAsync(server.Address);

        await ShowsAsync(proxy, "v2 \"größer\" \\ {0}\nx");

        Assert.Equal(
            [Metric + """{revision="v2 \"größer\" \\ {0}\nx",service_name="web",service_namespace="default"} 1"""],
            await SeriesAsync(proxy));
        await Eventually.TrueAsync(() => proxy.Log.Contains("Applied the configuration", StringComparison.Ordinal), () => proxy.Log);
        var line = proxy.Log.Split('\n').Single(l => l.Contains("Applied the configuration", StringComparison.Ordinal));
        Assert.Contains("{0}\\nx", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Names_RepeatedOrTooMany_MakeEightSeries()
    {
        string[] names = [.. Enumerable.Range(0, 20).Select(i => $"r{i}")];
        await using var server = await StartServerAsync(["r0", .. names]);
        await using var proxy = await StartAsync(server.Address);

        await ShowsAsync(proxy, names[..8]);

        Assert.Equal(8, (await SeriesAsync(proxy)).Length);
    }

    [Fact]
    public async Task Restart_FromTheCache_ShowsTheNames()
    {
        var port = FreePorts.Next();
        await using (var server = await StartServerAsync(port, "release-12"))
        await using (var first = await StartAsync(server.Address))
            await ShowsAsync(first, "release-12");

        await using var second = await StartAsync($"127.0.0.1:{port}");
        await ShowsAsync(second, "release-12");
        Assert.Single(await SeriesAsync(second));
    }

    private static Task<TimeSpan> ShowsAsync(RunningProxy proxy, params string[] names) => Eventually.HoldsAsync("the names", async () =>
    {
        var shown = (await proxy.AdminJsonAsync("/config_dump"))["discovery"]!["revisions"]!.AsArray();
        return shown.Select(name => (string?)name).SequenceEqual(names) ? null : shown.ToJsonString();
    });

    private static async Task<string[]> SeriesAsync(RunningProxy proxy)
    {
        var page = await (await proxy.AdminAsync("/metrics")).Content.ReadAsStringAsync();
        return [.. page.Split('\n').Where(line => line.StartsWith(Metric, StringComparison.Ordinal))];
    }

    private Task<FakeServer> StartServerAsync(params string[] names) => StartServerAsync(0, names);

    private async Task<FakeServer> StartServerAsync(int port, params string[] names)
    {
        var server = await FakeServer.StartAsync(_certificates, port);
        var resources = server.WebResources(FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
        server.Resources = [.. resources, new DeltaResponse { Revisions = new() { Names = { names } } }];
        server.SendsRevisions = true;
        return server;
    }

    private Task<RunningProxy> StartAsync(string server) => RunningProxy.StartAsync(
        "--service", "web", "--service-port", "8080", "--service-id", "w1", "--cache-dir", _folder.File("cache"), "--server", server);
}
