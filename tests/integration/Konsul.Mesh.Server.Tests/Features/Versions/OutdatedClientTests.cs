using System.Net;
using Grpc.Core;
using Konsul.Mesh.Server.Tests.Features.Diagnostics;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Versions;

/// <summary>Proxies and node agents that are older than the oldest supported release.</summary>
public sealed class OutdatedClientTests
{
    private const string Advice = "Upgrade through 0.5.0, or stop it and start the new version on its data.";
    private const string Pair = """{"Name":"web","Port":8080,"Connect":{"SidecarService":{}}}""";
    private const string Management = "c0ffee";
    private static readonly (string, string) Authorization = ("Authorization", $"bearer {Management}");
    private readonly ManualTimeProvider _time = new();

    [Theory]
    [InlineData("0.1.0", false)]
    [InlineData("0.4.0", true)]
    public async Task Proxy_OlderThanSupported_IsRefusedWithAdvice(string version, bool hasAcls)
    {
        using var log = new CapturedLog();
        await using var server = await TestServer.StartAsync(
            _time, change: s => s with { ManagementToken = hasAcls ? Management : null }, around: log.Attach);
        await server.SendAsync("PUT", "/v1/agent/service/register", Pair, Authorization);

        var refusal = await Assert.ThrowsAsync<RpcException>(() => SubscribeAsync(server, version));
        _time.Advance(TimeSpan.FromSeconds(5));
        await Assert.ThrowsAsync<RpcException>(() => SubscribeAsync(server, version));

        Assert.Equal(StatusCode.FailedPrecondition, refusal.StatusCode);
        Assert.Equal($"This proxy runs {version}, and the servers need 0.5.0 or later. {Advice}", refusal.Status.Detail);
        await log.UntilAsync($"The proxy web-sidecar-proxy on node-1 runs {version}");
        Assert.Matches($"^error web: The servers refuse a proxy of web on node-1 .* it runs {version}", await RefusalsAsync(server));
    }

    [Theory]
    [InlineData("0.5.0")]
    [InlineData("0.10.0")]
    [InlineData("")]
    public async Task Proxy_SupportedOrWithoutAVersion_IsServed(string version)
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/agent/service/register", Pair);

        var response = await SubscribeAsync(server, version);

        Assert.Contains(response.Resources, resource => resource.Name == "inbound");
    }

    [Fact]
    public async Task Agent_OlderThanSupported_IsRefusedWithAdvice_UntilItIsUpgraded()
    {
        using var log = new CapturedLog();
        await using var server = await TestServer.StartAsync(_time, around: log.Attach);

        var refusal = await SyncAsync(server, "0.4.0");
        _time.Advance(TimeSpan.FromSeconds(5));
        await SyncAsync(server, "0.4.0");

        Assert.Equal(HttpStatusCode.BadRequest, refusal.Status);
        Assert.Equal($"This agent runs 0.4.0, and the servers need 0.5.0 or later. {Advice}", refusal.Text);
        Assert.Null(server.Server.State.Catalog.Node("vm1"));
        await log.UntilAsync("The agent on vm1 runs 0.4.0");
        Assert.Matches("^error vm1: The servers refuse the agent on vm1 .* it runs 0.4.0", await RefusalsAsync(server));

        Assert.Equal(HttpStatusCode.OK, (await SyncAsync(server, "0.5.0")).Status);
        Assert.Equal("ok", await RefusalsAsync(server));
    }

    private static async Task<DeltaResponse> SubscribeAsync(TestServer server, string version)
    {
        using var channel = GrpcTests.Dial(server);
        using var call = new Wire.V1.Discovery.DiscoveryClient(channel).StreamDeltas(new Metadata { { "x-consul-token", Management } });
        var node = new ProxyNode { ProxyId = "web-sidecar-proxy", Version = version };
        await call.RequestStream.WriteAsync(new DeltaRequest { Node = node, Type = ResourceType.Listener, Subscribe = { "*" } });
        await call.ResponseStream.MoveNext(CancellationToken.None);
        return call.ResponseStream.Current;
    }

    private static Task<Reply> SyncAsync(TestServer server, string version) => server.SendAsync(
        "PUT",
        "/v1/internal/agent/sync",
        $$"""
        {"Node":"vm1","NodeId":"0f0f0f0f-1111-4222-8333-444444444444","Address":"127.0.0.1","Version":"",
         "Meta":{"konsul-agent":"node","konsul-agent-version":"{{version}}"} }
        """,
        ("X-Konsul-Agent", "vm1"));

    private static async Task<string> RefusalsAsync(TestServer server) =>
        CheckText.Of((await server.SendAsync("GET", "/v1/mesh/check", null, Authorization)).Json, "refusals");
}
