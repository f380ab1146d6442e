using System.Net;
using System.Net.WebSockets;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Cluster;

/// <summary>Versions of a service on VMs, with three servers, ACLs and the user's own subsets.</summary>
public sealed class GuardedDeploymentTests : IAsyncLifetime
{
    private RolloutMesh _mesh = null!;
    private string? _token;

    public async ValueTask InitializeAsync() => _mesh = await RolloutMesh.StartAsync("--traffic-report-interval", "200ms");

    public ValueTask DisposeAsync() => _mesh?.DisposeAsync() ?? default;

    [Fact]
    public async Task BadVersion_FailsThePipelineAndLosesItsCalls_AndItsFixIsReleased()
    {
        // The first version is slow, so that a busy machine cannot make its successor look slower.
        await using var old = await FakeApp.StartAsync(context => SayAsync(context, "old", delay: 100));
        await using var bad = await FakeApp.StartAsync(context => SayAsync(context, "bad", status: Random.Shared.Next(2) == 0 ? 500 : 200));
        await using var fix = await FakeApp.SayingAsync("fix");
        using var api = await _mesh.AddServiceAsync("api", old.Port);
        await using Load load = new(api, pause: Load.Paced), more = new(api, pause: Load.Paced);
        await _mesh.ReportedAsync("api", 100);

        await _mesh.DeployAsync("api", bad.Port, "2", guard: "10m");
        Assert.Single((await _mesh.GetAsync("/v1/health/service/api?passing")).AsArray());
        Assert.Single((await _mesh.GetAsync("/v1/health/connect/api?passing")).AsArray());
        Assert.Matches("(?s)^1 .* reverted: .*regressed .*version 2", await CtlAsync("status", "2", "--watch"));
        await Eventually.HoldsAsync("only the old version serves", async () => (await ServersOfAsync(api)).SetEquals(["old"]));

        await _mesh.DeployAsync("api", fix.Port, "3", guard: "10m");
        await Eventually.HoldsAsync("the fix is tried", async () => (await ServersOfAsync(api)).SetEquals(["old", "fix"]));
        Assert.StartsWith("0 ", await CtlAsync("promote", "3"));
        await Eventually.HoldsAsync(
            "the fix is in the catalog", async () => (await _mesh.GetAsync("/v1/health/connect/api?passing")).AsArray().Count == 2);

        await _mesh.DeployAsync("api", fix.Port, "3", guard: "10m");
        Assert.DoesNotContain("konsul-guard:api-4", (await _mesh.GetAsync("/v1/health/service/api")).ToJsonString());
    }

    [Fact]
    public async Task TcpVersion_ThatResetsItsConnections_IsRejectedByTheNextLeader()
    {
        _mesh.Protocol = "tcp";
        await using var old = await FakeApp.SayingAsync("old");
        await using var bad = await FakeApp.StartAsync(context =>
        {
            context.Abort();
            return Task.CompletedTask;
        });
        using var api = await _mesh.AddServiceAsync("api", old.Port);
        api.DefaultRequestHeaders.ConnectionClose = true;
        await _mesh.DeployAsync("api", bad.Port, "2", guard: "10m");
        _token = await _mesh.TokenAsync("api");
        await _mesh.Cluster.KillAsync(await _mesh.Cluster.LeaderAsync());

        await using var load = new Load(api, pause: Load.Paced);

        Assert.Matches("(?s)^1 .* reverted: .*errors", await CtlAsync("status", "2", "--watch"));
    }

    [Fact]
    public async Task Version_ThatCutsItsWebSockets_IsRejected_AndARetryOfItsRepairPasses()
    {
        var isBroken = true;
        await using var old = await FakeApp.StartAsync(context => EchoAsync(context, cuts: false, delay: 100));
        await using var next = await FakeApp.StartAsync(context => EchoAsync(context, cuts: Volatile.Read(ref isBroken), delay: 0));
        using var api = await _mesh.AddServiceAsync("api", old.Port);
        using var stop = new CancellationTokenSource();
        var talking = Task.WhenAll(Enumerable.Range(0, 8).Select(_ => TalkAsync(api.BaseAddress!, stop.Token)));

        await _mesh.DeployAsync("api", next.Port, "2", guard: "20s");
        Assert.Matches("(?s)^1 .* reverted: .*were cut off.*rollout retry api", await CtlAsync("status", "2", "--watch"));
        Volatile.Write(ref isBroken, false);

        Assert.Matches("(?s)^0 .* passed", await CtlAsync("retry", "2", "--watch"));
        await stop.CancelAsync();
        await talking;
    }

    [Fact]
    public async Task RejectedVersion_ServesOnlyWhileTheOldOneIsAway_AndStaysRejected()
    {
        await using var bad = await FakeApp.SayingAsync("bad");
        var old = await FakeApp.SayingAsync("old");
        using var api = await _mesh.AddServiceAsync("api", old.Port);
        await _mesh.DeployAsync("api", bad.Port, "2", guard: "10m");
        Assert.StartsWith("0 ", await CtlAsync("abort", "2"));

        await old.DisposeAsync();
        await Eventually.HoldsAsync("the rejected version serves", async () => (await ServersOfAsync(api)).SetEquals(["bad"]));
        await Eventually.HoldsAsync("status says so", async () => (await CtlAsync("status", "2")).Contains("serves as the last resort"));
        await using var returned = await FakeApp.SayingAsync("old", old.Port);

        await Eventually.HoldsAsync("only the old version serves", async () => (await ServersOfAsync(api)).SetEquals(["old"]));
        Assert.StartsWith("1 ", await CtlAsync("status", "2", "--watch"));
    }

    [Fact]
    public async Task FirstVersion_IsNotHeld()
    {
        await using var app = await FakeApp.SayingAsync("first");
        using var other = await _mesh.AddServiceAsync("other", app.Port);

        await _mesh.DeployAsync("api", app.Port, "1", guard: "10m");

        Assert.Matches("(?s)^0 .*was not held", await CtlAsync("status", "1", "--watch"));
    }

    private static async Task SayAsync(HttpContext context, string text, int status = 200, int delay = 0)
    {
        await Task.Delay(delay);
        context.Response.StatusCode = status;
        await context.Response.WriteAsync(text);
    }

    /// <summary>Accepts a WebSocket, and either answers its client's Close frame or drops the connection.</summary>
    private static async Task EchoAsync(HttpContext context, bool cuts, int delay)
    {
        await Task.Delay(delay);
        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        await socket.ReceiveAsync(new byte[16], default);
        if (cuts)
            context.Abort();
        else
            await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, default);
    }

    private static async Task TalkAsync(Uri service, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var socket = new ClientWebSocket();
            await TalkOnceAsync(socket).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task TalkOnceAsync(ClientWebSocket socket)
        {
            await Task.Delay(20, stop);
            await socket.ConnectAsync(new Uri($"ws://{service.Authority}/"), stop);
            await socket.SendAsync(new byte[1], WebSocketMessageType.Binary, endOfMessage: true, stop);
            await socket.ReceiveAsync(new byte[16], stop);
            await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, stop);
        }
    }

    /// <summary>The versions that serve a batch of calls.</summary>
    private static async Task<HashSet<string>> ServersOfAsync(HttpClient api) =>
    [
        .. await Task.WhenAll(Enumerable.Range(0, 60).Select(async _ =>
        {
            using var response = await api.GetAsync("/");
            return response.StatusCode == HttpStatusCode.OK ? await response.Content.ReadAsStringAsync() : "failure";
        })),
    ];

    /// <returns>The exit code and the output of a rollout command, with a token that may write only api.</returns>
    private async Task<string> CtlAsync(string verb, string version, params string[] options)
    {
        _token ??= await _mesh.TokenAsync("api");
        await using var ctl = _mesh.Ctl(_token, ["rollout", verb, "api", "--service-version", version, .. options]);
        return $"{await ctl.WaitForExitAsync()} {ctl.Output}";
    }
}
