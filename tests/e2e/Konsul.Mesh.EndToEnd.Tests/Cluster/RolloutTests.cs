using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Cluster;

/// <summary>Guarded changes and canaries through konsulctl, with a token that may write only the changed service.</summary>
public sealed class RolloutTests : IAsyncLifetime
{
    private RolloutMesh _mesh = null!;

    public async ValueTask InitializeAsync() => _mesh = await RolloutMesh.StartAsync("--traffic-report-interval", "200ms");

    public ValueTask DisposeAsync() => _mesh?.DisposeAsync() ?? default;

    [Fact]
    public async Task Guard_CliAndLeaderKilled_TheBadRouteIsReverted()
    {
        await using var app = await FakeApp.SayingAsync("v1");
        using var api = await _mesh.AddServiceAsync("api", app.Port);
        var token = await _mesh.TokenAsync("api");
        await using (new Load(api, pause: Load.Paced))
            await _mesh.ReportedAsync("api", 500);

        // No call fails until both are dead, so only the next leader can revert.
        var file = _mesh.RouterFile("api", """{"Service":"api-next"}""");
        await using var apply = _mesh.Ctl(token, "config", "apply", file, "--guard", "--duration", "10m");
        await apply.WaitForLineAsync("Watching rollout");
        await using var watch = _mesh.Ctl(token, "rollout", "status", "api", "--watch");
        await watch.WaitForLineAsync("Watching rollout");
        await apply.EndAsync(Signal.Kill);
        await _mesh.Cluster.KillAsync(await _mesh.Cluster.LeaderAsync());
        await using var load = new Load(api, pause: Load.Paced);

        Assert.True(await watch.WaitForExitAsync() == 1, watch.Output);
        Assert.Matches("(?s) reverted: .*regressed .*Restored service-router/api", watch.Output);
        await ServedOnlyByAsync(api, "v1");
        var (_, history) = await CtlAsync(token, "config history service-router api");
        Assert.Equal(["delete", "create"], history.AsArray().Select(revision => (string?)revision!["Action"]));
    }

    [Fact]
    public async Task Canary_GoodThenBad_IsPromotedThenReverted()
    {
        // The first version is slow, so that a busy machine cannot make its successor look slower.
        await using var v1 = await FakeApp.StartAsync(async context =>
        {
            await Task.Delay(200);
            await context.Response.WriteAsync("v1");
        });
        await using var v2 = await FakeApp.SayingAsync("v2");
        await using var v3 = await FakeApp.StartAsync(context =>
        {
            context.Response.StatusCode = 500;
            return Task.CompletedTask;
        });
        using var api = await _mesh.AddServiceAsync("api", v1.Port, v2.Port, v3.Port);
        var token = await _mesh.TokenAsync("api");
        await using Load load = new(api, pause: Load.Paced), more = new(api, pause: Load.Paced);
        await _mesh.ReportedAsync("api", 100);

        // How many calls fit into a step depends on the machine. With too few, the canary is taken back and gets more time.
        var seconds = 2;
        (int Code, JsonNode Json) good;
        do
            good = await CtlAsync(token, $"rollout start api --canary v2 --steps 50 --duration {seconds *= 2}s");
        while (good.Code == 2 && seconds < 32);
        Assert.True((good.Code, (string?)good.Json["Status"]) is (0, "promoted"), $"{good}");
        await ServedOnlyByAsync(api, "v2");

        var bad = await CtlAsync(token, "rollout start api --canary v3 --duration 10m");
        Assert.True((bad.Code, (string?)bad.Json["Status"], (int?)bad.Json["Canary"]!["Step"]) is (1, "reverted", 0), $"{bad}");
        await ServedOnlyByAsync(api, "v2");
    }

    [Theory]
    [InlineData("unanswered")]
    [InlineData("retries")]
    [InlineData("redirects")]
    public async Task Canary_HarmsCallsWithoutAnError_IsRevertedInItsFirstStep(string metric)
    {
        var attempts = 0;
        await using var v1 = await FakeApp.SayingAsync("v1");
        await using var v2 = await FakeApp.StartAsync(context =>
        {
            var isHarmed = Interlocked.Increment(ref attempts) % 4 == 0;
            context.Response.StatusCode = metric == "redirects" ? 302 : isHarmed && metric == "retries" ? 500 : 200;
            return isHarmed && metric == "unanswered" ? Task.Delay(Timeout.Infinite, context.RequestAborted) : Task.CompletedTask;
        });
        using var api = await _mesh.AddServiceAsync("api", v1.Port, v2.Port);
        var token = await _mesh.TokenAsync("api");
        await using (var apply = _mesh.Ctl(token, "config", "apply", _mesh.RouterFile("api", """{"NumRetries":2,"RetryOn":["5xx"]}""")))
            Assert.True(await apply.WaitForExitAsync() == 0, apply.Output);

        var rollout = CtlAsync(token, "rollout start api --canary v2 --steps 50 --duration 10m");
        while (!rollout.IsCompleted)
        {
            // A call must not wait for the one before it, which may never end.
            _ = api.GetAsync("/").ContinueWith(call => call.Exception, TaskScheduler.Default);
            await Task.Delay(20);
        }

        var (_, json) = await rollout;
        var regressed = json["Evidence"]!.AsArray().Where(e => (bool)e!["Regressed"]!).Select(e => (string?)e!["Metric"]);
        Assert.True(((string?)json["Status"], (int?)json["Canary"]!["Step"]) is ("reverted", 0) && regressed.Contains(metric), $"{json}");
    }

    private static Task<TimeSpan> ServedOnlyByAsync(HttpClient api, string version) =>
        Eventually.HoldsAsync($"{version} serves every call", async () =>
        {
            for (var i = 0; i < 100; i++)
            {
                if (await api.GetStringAsync("/") != version)
                    return false;
            }

            return true;
        });

    private async Task<(int Code, JsonNode Json)> CtlAsync(string token, string command)
    {
        await using var ctl = _mesh.Ctl(token, [.. command.Split(' '), "--output", "json"]);
        var code = await ctl.WaitForExitAsync();
        Assert.True(ctl.StandardOutput.Length > 0, ctl.Output);
        return (code, JsonNode.Parse(ctl.StandardOutput)!);
    }
}
