using System.Collections.Concurrent;
using System.Net;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests;

public sealed class RestoreTests
{
    [Fact]
    public async Task Restore_InstanceReplacedSince_FailsNoCall_AndIsUndoneByTheCli()
    {
        await using var mesh = await MeshHarness.StartAsync();
        var (http, port, file) = (mesh.Server.Http, FreePorts.Next(), Path.Combine(mesh.Folder, "mesh.snap"));
        await mesh.ExtendConnectTimeoutAsync("api");
        var old = await mesh.AddSidecarAsync("api-1", "api", mesh.Keep(await FakeApp.SayingAsync("old")).Port, "--protocol", "http");
        Assert.Equal(0, (await Ctl.RunAsync(mesh, "snapshot", "save", file)).Code);
        await old.StopAsync();
        await mesh.AddSidecarAsync("api-2", "api", mesh.Keep(await FakeApp.SayingAsync("new")).Port, "--protocol", "http");
        await mesh.AddSidecarAsync("web-1", "web", mesh.Keep(await FakeApp.SayingAsync("web")).Port, "--upstream", $"api:{port}");
        await http.PutAsync("/v1/kv/later", new StringContent("x"));
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        await Eventually.HoldsAsync("the new instance is reached", async () => await client.GetStringAsync("/") == "new");
        var (statuses, isDone) = (new ConcurrentBag<HttpStatusCode>(), new TaskCompletionSource());
        var calling = Task.Run(CallAsync);

        Assert.Equal(0, (await Ctl.RunAsync(mesh, "snapshot", "restore", file)).Code);
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/v1/kv/later")).StatusCode);
        Assert.DoesNotContain("api-1", await http.GetStringAsync("/v1/health/connect/api"), StringComparison.Ordinal);
        var copy = (await Ctl.RunAsync(mesh, "snapshot", "copies", "--no-headers")).Output.Split(' ')[0];
        Assert.Equal(0, (await Ctl.RunAsync(mesh, "snapshot", "save", "--copy", copy, file)).Code);
        Assert.Equal(0, (await Ctl.RunAsync(mesh, "snapshot", "restore", "--copy", copy)).Code);
        isDone.SetResult();
        await calling;

        Assert.Equal("x", await http.GetStringAsync("/v1/kv/later?raw"));
        Assert.Equal([HttpStatusCode.OK], statuses.Distinct());

        async Task CallAsync()
        {
            while (!isDone.Task.IsCompleted)
            {
                using var response = await client.GetAsync("/");
                statuses.Add(response.StatusCode);
            }
        }
    }
}
