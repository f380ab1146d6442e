using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Tests.Registration;

public sealed class AppHttpCheckTests
{
    [Fact]
    public async Task Sidecar_WithTagsAndACheck_RegistersThemAndReportsAFailure()
    {
        var status = 200;
        using var certificates = new CertFactory();
        await using var app = await FakeApp.StartAsync(c =>
        {
            c.Response.StatusCode = c.Request.Path == "/h" ? status : 404;
            return Task.CompletedTask;
        });
        await using var server = await FakeServer.StartAsync(certificates);
        server.Resources = server.WebResources(FreePorts.Next(), app.Port, FreePorts.Next());
        await using var proxy = await RunningProxy.StartAsync(
            "--server", server.Address, "--service", "web", "--service-port", $"{app.Port}", "--service-tags", "v1,blue",
            "--check-http", "/h", "--check-interval", "1s");

        Assert.Equal("""["v1","blue"]""", (await server.RequestAsync("PUT /v1/agent/service/register")).Json()["Tags"]!.ToJsonString());
        await server.RequestAsync("PUT /v1/agent/check/update", r => (string?)r.Json()["Status"] == "passing");
        status = 503;
        var report = await server.RequestAsync("PUT /v1/agent/check/update", r => (string?)r.Json()["Output"] == "GET /h: HTTP status 503");
        Assert.Equal("critical", (string?)report.Json()["Status"]);
    }

    [Fact]
    public async Task Sidecar_OfAnAppOnASocket_RegistersAndChecksThatSocket()
    {
        using var certificates = new CertFactory();
        using var folder = new TemporaryFolder();
        var path = Path.Join(folder.Path, "app.sock");
        await using var server = await FakeServer.StartAsync(certificates);
        server.Resources = server.WebResources(FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
        await using var proxy = await RunningProxy.StartAsync(
            "--server", server.Address, "--service", "web", "--service-socket", path, "--check-http", "/h", "--check-interval", "1s");

        var registration = (await server.RequestAsync("PUT /v1/agent/service/register")).Json();
        Assert.Equal(path, (string?)registration["Connect"]!["SidecarService"]!["Proxy"]!["LocalServiceSocketPath"]);
        await server.RequestAsync("PUT /v1/agent/check/update", r => (string?)r.Json()["Output"] == $"{path} does not exist");

        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls($"http://unix:{path}");
        await using var app = builder.Build();
        app.Run(http => http.Response.WriteAsync("ok"));
        await app.StartAsync();
        await server.RequestAsync("PUT /v1/agent/check/update", r => (string?)r.Json()["Status"] == "passing");
    }

    [Fact]
    public async Task CheckAsync_AppHangs_KeepsTheLastResultUntilTheTimeout()
    {
        var (time, response, interval) = (new ManualTimeProvider(), Task.CompletedTask, TimeSpan.FromSeconds(10));
        await using var app = await FakeApp.StartAsync(c => response.WaitAsync(c.RequestAborted));
        var check = new AppHttpCheck(new(new(ProbeOptions.Http, new Uri($"http://127.0.0.1:{app.Port}/"), interval / 2), interval));
        Assert.Null(await CheckAsync());

        response = new TaskCompletionSource().Task;
        time.Advance(interval);
        Assert.Null(await CheckAsync());
        await time.FireAsync(interval / 2);

        await Eventually.HoldsAsync("the check fails", async () => await CheckAsync() == "GET /: timed out after 5 s");

        Task<string?> CheckAsync() => check.CheckAsync(app.Port, time, CancellationToken.None);
    }

    [Theory]
    [InlineData("--service a --service-port 1 --check-http health", "must be /PATH or :PORT/PATH")]
    [InlineData("--service a --service-port 1 --check-http :99999/h", "must be /PATH or :PORT/PATH")]
    [InlineData("--service a --service-port 1 --check-http /h --check-timeout 0s", "between 1s and 1h")]
    [InlineData("--service a --service-port 1 --check-interval 5s", "requires --check-http")]
    [InlineData("--service a --service-socket app.sock", "must be an absolute path")]
    [InlineData("--sidecar-for a --service-socket /app.sock", "requires --service")]
    [InlineData("--sidecar-for a --service-tags v1", "requires --service")]
    public async Task Run_InvalidOption_NamesTheCause(string options, string reason) =>
        Assert.Contains(reason, (await RunningProxy.RunAsync($"sidecar {options}".Split(' '))).Error, StringComparison.Ordinal);
}
