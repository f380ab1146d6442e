using System.Net;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Tests.Agent;

/// <summary>Which requests to a sidecar's agent API reach the server with the sidecar's token.</summary>
public sealed class TokenLendingTests : IDisposable
{
    private const string Leaf = "/v1/agent/connect/ca/leaf/web";

    private static readonly string[] Everyday =
    [
        "GET /v1/kv/color", "PUT /v1/kv/color?acquire=s", "GET /v1/kv/resolve?raw", "GET /v1/kv?keys", "PUT /v1/txn",
        "GET /v1/health/service/api?passing&index=3", "GET /v1/catalog/services", "PUT /v1/session/create", "GET /v1/agent/services",
        "PUT /v1/agent/check/pass/alive", "POST /v1/agent/connect/authorize", "GET /v1/query/nearest/execute", "POST /v1/query",
    ];

    private static readonly string[] Guarded =
    [
        $"GET {Leaf}", $"GET {Leaf}?index=3", "GET /v1/agent//connect/ca/leaf/web", "GET /v1/agent/%63onnect/ca/leaf/web",
        "GET /v1/kv/password?resolve", "GET /v1/kv/?recurse&%72esolve=1&stale", "GET /v1/connect/ca/configuration",
        "PUT /v1/connect/ca/kek/rotate", "PUT /v1/connect/intentions/exact?source=a&destination=web", "PUT /v1/agent/token/default",
        "PUT /v1/agent/leave", "GET /v1/agent/monitor", "GET /v1/query", "GET /v1/query/execute", "GET /v1/query/nearest/explain",
        "GET /v1/agent/services-of-tomorrow",
    ];

    private readonly CertFactory _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Request_ByDefault_GetsTheTokenOnlyForEverydayRoutes() => Assert.Equal(Everyday, await FindLentAsync());

    [Fact]
    public async Task Request_LendingAll_AlwaysGetsTheToken() =>
        Assert.Equal(Everyday.Concat(Guarded), await FindLentAsync("--lend-token", "all"));

    [Fact]
    public async Task Request_LendingNone_NeverGetsTheToken() => Assert.Empty(await FindLentAsync("--lend-token", "none"));

    [Fact]
    public async Task Request_ToAGateway_GetsNoToken()
    {
        await using var server = await FakeServer.StartAsync(_certificates);
        await using var gateway = await RunningProxy.StartVerbAsync(
            "gateway", "--kind", "mesh", "--service", "border", "--listen", "127.0.0.1:0", "--server", server.Address, "--token", "own");
        await server.RequestAsync("PUT /v1/agent/service/register");

        using var response = await gateway.AgentAsync(HttpMethod.Get, "/v1/kv/color");

        Assert.Equal("", (await server.RequestAsync("GET /v1/kv/color")).Token);
    }

    [Fact]
    public async Task Leaf_ByItsShortRouteAndDenied_SaysWhyItHadNoToken()
    {
        await using var server = await FakeServer.StartAsync(_certificates);
        server.OnRequest = async (context, request) =>
        {
            if (request.Token.Length == 0)
            {
                context.Response.StatusCode = StatusCodes.Status403Forbidden;
                await context.Response.WriteAsync("Permission denied");
            }

            return request.Token.Length == 0;
        };
        await using var proxy = await StartAsync(server);

        using var anonymous = await proxy.AgentAsync(HttpMethod.Get, Leaf["/v1".Length..]);
        using var own = await proxy.AgentAsync(HttpMethod.Get, Leaf, null, ("X-Consul-Token", "mine"));

        Assert.Equal((HttpStatusCode.Forbidden, HttpStatusCode.OK), (anonymous.StatusCode, own.StatusCode));
        Assert.Matches("^Permission denied.*--lend-token", await anonymous.Content.ReadAsStringAsync());
    }

    private static async Task<RunningProxy> StartAsync(FakeServer server, params string[] more)
    {
        var proxy = await RunningProxy.StartAsync(
            ["--service", "web", "--service-port", "1", "--server", server.Address, "--drain-timeout", "1s", "--token", "own", .. more]);
        await server.RequestAsync("PUT /v1/agent/service/register");
        return proxy;
    }

    private async Task<List<string>> FindLentAsync(params string[] options)
    {
        await using var server = await FakeServer.StartAsync(_certificates);
        await using var proxy = await StartAsync(server, options);
        List<string> lent = [];
        foreach (var line in Everyday.Concat(Guarded))
        {
            var words = line.Split(' ');
            using var response = await proxy.AgentAsync(new HttpMethod(words[0]), words[1]);
            var relayed = await server.RequestAsync(line, request => request.Line == line);
            if (relayed.Token == "own")
            {
                lent.Add(line);
            }
        }

        return lent;
    }
}
