using System.Net;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Smoke;

public sealed class DrainTests
{
    [Theory]
    [InlineData("/drain")]
    [InlineData("/drain?inboundonly")]
    public async Task Drain_WhileTheAppRuns_TurnsCallersAwayAndKeepsUpstreams(string path)
    {
        await using var mesh = await MeshHarness.StartAsync();
        var (port, app) = (FreePorts.Next(), await FakeApp.SayingAsync("web"));
        var web = await mesh.AddSidecarAsync("web-1", "web", app.Port, "--upstream", $"api:{port}", "--drain-timeout", "10m");
        await Eventually.HoldsAsync("web is passing", async () => await PassingAsync() != "[]");

        (await web.Admin.PostAsync(path, null)).EnsureSuccessStatusCode();

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await web.Admin.GetAsync("/ready")).StatusCode);
        await Eventually.HoldsAsync("web gets no more traffic", async () => await PassingAsync() == "[]");
        await mesh.AddSidecarAsync("api-1", "api", mesh.Keep(await FakeApp.SayingAsync("api")).Port, "--protocol", "http");
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        await Eventually.HoldsAsync("an upstream that appears now is reached", async () => await client.GetStringAsync("/") == "api");

        await app.DisposeAsync();
        if (path != "/drain")
        {
            Assert.Equal("api", await client.GetStringAsync("/"));
            web.Process.Send(Signal.Terminate);
        }

        Assert.Equal(0, await web.Process.WaitForExitAsync());
        Assert.Equal("[]", await mesh.Server.Http.GetStringAsync("/v1/catalog/service/web"));

        Task<string> PassingAsync() => mesh.Server.Http.GetStringAsync("/v1/health/connect/web?passing");
    }
}
