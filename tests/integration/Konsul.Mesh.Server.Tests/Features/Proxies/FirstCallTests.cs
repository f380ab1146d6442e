using System.Net;
using Konsul.Mesh.Proxy.Tests;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Tests.Features.Proxies;

/// <summary>A real transparent sidecar, called by host name, whose services are in its directory.</summary>
public sealed class FirstCallTests
{
    [Fact]
    public async Task FirstCalls_ServerIsDown_FollowTheirRoutes()
    {
        await using var app = await FakeApp.StartAsync(http => http.Response.WriteAsync("this is api"));
        await using var server = await TestServer.StartAsync();
        var port = FreePorts.Next();
        string[] entries =
        [
            "{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'}}",
            "{'Kind':'service-resolver','Name':'alias','Redirect':{'Service':'api'}}",
            "{'Kind':'service-resolver','Name':'unused'}",
            "{'Kind':'service-intentions','Name':'*','Sources':[{'Name':'web','Action':'allow'}]}",
            $"{{'Kind':'service-defaults','Name':'web','Mode':'transparent','TransparentProxy':{{'OutboundListenerPort':{port}}}}}",
        ];
        foreach (var entry in entries)
            await server.MustPutAsync("/v1/config", entry.Replace('\'', '"'));
        await using var api = await SidecarAsync("api");
        await using var web = await SidecarAsync("web");
        await Task.WhenAll(api.ReadyAsync(), web.ReadyAsync());
        await Eventually.HoldsAsync(
            "web knows api", async () => (await web.AdminJsonAsync("/config_dump"))["endpoints"]!.AsArray().Count > 0);
        Assert.Equal(["alias false", "api false", "unused false"], await ClustersAsync());
        Assert.Single((await web.AdminJsonAsync("/clusters?format=json"))[1]!["endpoints"]!.AsArray());
        await server.Server.DisposeAsync();

        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var responses = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => GetAsync(i % 2 == 0 ? "alias" : "API.virtual.konsul:80")));

        Assert.All(responses, response => Assert.Equal((HttpStatusCode.OK, "this is api"), response));
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync("nobody")).Status);
        Assert.Equal(["alias true", "api true", "unused false"], await ClustersAsync());

        Task<RunningProxy> SidecarAsync(string name) => RunningProxy.StartAsync(
            "--server", $"127.0.0.1:{server.Server.GrpcPort}", "--service", name, "--service-port", $"{app.Port}",
            "--inbound-addr", "127.0.0.1:0", "--drain-timeout", "200ms");

        async Task<IEnumerable<string>> ClustersAsync() =>
            (await web.AdminJsonAsync("/config_dump"))["clusters"]!.AsArray().Select(c => $"{c!["service"]} {c["loaded"]}");

        async Task<(HttpStatusCode Status, string)> GetAsync(string host)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{web.Port("outbound")}/");
            request.Headers.Host = host;
            using var response = await client.SendAsync(request);
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
    }
}
