using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests.Admin;

public sealed class CachePurgeTests : IDisposable
{
    private readonly CertFactory _certificates = new();
    private readonly HttpClient _http = new();

    public void Dispose()
    {
        _http.Dispose();
        _certificates.Dispose();
    }

    [Fact]
    public async Task Purge_WithACache_AcceptsOnlyWellFormedSelectors()
    {
        await using var server = await FakeServer.StartAsync(_certificates);
        await using var proxy = await StartAsync(server, "--response-cache-mib", "1");

        foreach (var query in (string[])["", "?host=a.example&path=/a", "?prefix=/"])
        {
            var (status, body) = await PurgeAsync(proxy, query);
            Assert.Equal((200, 0), (status, (int)JsonNode.Parse(body)!["purged"]!));
        }

        foreach (var query in (string[])["?hots=a", "?host=", "?host=a&host=b", "?path=a", "?path=/a?b"])
        {
            Assert.Equal(400, (await PurgeAsync(proxy, query)).Status);
        }

        Assert.Contains("konsul_proxy_response_cache_size_bytes 0", await MetricsAsync(proxy), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Purge_WithoutACache_Gets404()
    {
        await using var server = await FakeServer.StartAsync(_certificates);
        await using var proxy = await StartAsync(server);

        Assert.Equal(404, (await PurgeAsync(proxy, "")).Status);
        Assert.DoesNotContain("response_cache", await MetricsAsync(proxy), StringComparison.Ordinal);
    }

    private static Task<RunningProxy> StartAsync(FakeServer server, params string[] more) => RunningProxy.StartVerbAsync(
        "gateway",
        ["--kind", "ingress", "--service", "edge", "--listen", "127.0.0.1", "--server", server.Address, "--drain-timeout", "1s", .. more]);

    private Task<string> MetricsAsync(RunningProxy proxy) => _http.GetStringAsync($"http://127.0.0.1:{proxy.Port("admin")}/metrics");

    private async Task<(int Status, string Body)> PurgeAsync(RunningProxy proxy, string query)
    {
        using var response = await _http.PostAsync($"http://127.0.0.1:{proxy.Port("admin")}/cache/purge{query}", null);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
