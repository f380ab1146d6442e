using System.Net;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Http;

public sealed class CrossSiteTests
{
    [Fact]
    public async Task Leaf_RequestedByAWebPage_IsForbiddenUnlessItsOriginIsAllowed()
    {
        const string Leaf = "/v1/agent/connect/ca/leaf/web";
        await using var server = await TestServer.StartAsync(change: s => s with
        {
            Protection = s.Protection with { Headers = [new("Access-Control-Allow-Origin", "https://ui.example")] },
        });
        async Task<HttpStatusCode> GetAsync(params (string, string)[] headers) =>
            (await server.SendAsync("GET", Leaf, null, headers)).Status;

        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync(("Origin", "http://other.example")));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync(("Host", "rebound.example"), ("Origin", "http://rebound.example")));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync(("Host", "rebound.example"), ("User-Agent", "Mozilla/5.0")));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(("Origin", "https://ui.example")));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(("Host", "consul.example")));
    }
}
