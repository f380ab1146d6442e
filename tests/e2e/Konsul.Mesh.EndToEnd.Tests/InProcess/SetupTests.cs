using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using static Konsul.Mesh.EndToEnd.Tests.InProcess.InProcessFixture;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>What an app does before its host has started, and the apps that must not join.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class SetupTests(InProcessFixture fixture)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Migration_ConnectsToItsUpstreamPortAtOnce(bool isBeforeRun)
    {
        await using var database = TcpEcho.Start();
        var (web, db, port) = (fixture.NewName("web"), fixture.NewName("db"), FreePorts.Next());
        await fixture.Mesh.Server.SetIntentionAsync(web, db, "allow");
        await fixture.Mesh.AddSidecarAsync(db, db, database.Port, "--protocol", "tcp");
        await Eventually.HoldsAsync("the database is passing", async () => await CountAsync($"/v1/health/connect/{db}?passing") == 1);
        var builder = fixture.CreateBuilder(web).AddKonsulMesh(options => options.Upstreams = [$"{db}:{port}"]);
        var migration = new Migration(port);
        builder.Services.AddHostedService(_ => migration);
        await using var app = builder.Build();
        Assert.Equal(0, await CountAsync($"/v1/catalog/service/{web}"));

        await (isBeforeRun ? migration.StartAsync(default) : app.StartAsync());

        Assert.Equal("create table", migration.Result);
    }

    [Fact]
    public async Task BuildServiceProvider_AndACallDuringSetup_LeaveOneInstance()
    {
        await using var pair = await fixture.StartPairAsync();
        var name = fixture.NewName("eager");
        await fixture.Mesh.Server.SetIntentionAsync(name, pair.ApiName, "allow");
        await fixture.Mesh.Server.SetIntentionAsync(pair.WebName, name, "allow");
        var builder = fixture.CreateBuilder(name);
        builder.Configuration["Konsul:Mesh:HealthAddr"] = $"127.0.0.1:{FreePorts.Next()}";
        await using var early = builder.Services.BuildServiceProvider();
        var client = early.GetRequiredService<IHttpClientFactory>().CreateClient();
        await UntilStatusAsync(client, $"http://{pair.ApiName}/up", HttpStatusCode.OK);

        await using var app = builder.Build();
        app.MapGet("/up", () => "up");
        await app.StartAsync();

        await UntilStatusAsync(ClientOf(pair.Web, name), "/up", HttpStatusCode.OK);
        Assert.Equal(1, await CountAsync($"/v1/catalog/service/{name}"));
        Assert.Equal(pair.ApiName, await client.GetStringAsync($"http://{pair.ApiName}/up"));
    }

    [Fact]
    public async Task Disabled_TheAppNeedsNoTokenAndListensAsUsual()
    {
        var (name, port) = (fixture.NewName("off"), FreePorts.Next());
        await using var app = await fixture.StartAsync(name, configure: builder =>
        {
            builder.Configuration["Konsul:Mesh:Enabled"] = "false";
            builder.Configuration["Konsul:Mesh:TokenFile"] = "/no/such/file";
            builder.WebHost.UseUrls($"http://127.0.0.1:{port}");
        });

        Assert.Equal(name, await ClientOf(app).GetStringAsync($"http://127.0.0.1:{port}/up"));
        Assert.Equal([$"http://127.0.0.1:{port}"], app.Urls);
        Assert.Equal(0, await CountAsync($"/v1/catalog/service/{name}"));
    }

    [Fact]
    public async Task Disabled_InAnInjectedPod_FailsTheStart()
    {
        var builder = fixture.CreateBuilder("web").AddKonsulMesh(options => options.Enabled = false);
        builder.Configuration["Konsul:Mesh:Pod"] = "shop/web-0";
        await using var app = builder.Build();

        var failure = await Assert.ThrowsAsync<OptionsValidationException>(() => app.StartAsync());

        Assert.StartsWith("Konsul:Mesh:Enabled is false, but the pod is in the mesh", failure.Message);
    }

    [Fact]
    public async Task Settings_FromAClientAndFromAfterBuild_TakeEffect()
    {
        var name = fixture.NewName("late");
        await using var vault = await FakeApp.SayingAsync("from-vault");
        var builder = fixture.CreateBuilder("early");
        builder.Services.AddOptions<KonsulMeshOptions>().Configure<HttpClient>((options, client) =>
            options.Settings["ServiceTags"] = client.GetStringAsync($"http://127.0.0.1:{vault.Port}").GetAwaiter().GetResult());
        await using var app = await Task.Run(builder.Build).WaitAsync(Eventually.DefaultTimeout);
        app.Configuration["Konsul:Mesh:Service"] = name;

        await app.StartAsync();

        await Eventually.HoldsAsync("it is registered", async () => await CountAsync($"/v1/catalog/service/{name}?tag=from-vault") == 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task HealthCheck_ThatIsNotChosen_TurnsNoCallerAway(bool byTag)
    {
        var status = HealthStatus.Healthy;
        await using var pair = await fixture.StartPairAsync(server: builder =>
        {
            builder.Services.AddHealthChecks()
                .AddCheck("diagnostic", () => HealthCheckResult.Unhealthy())
                .AddCheck("database", () => new HealthCheckResult(status), tags: ["ready"]);
            builder.AddKonsulMesh(options =>
            {
                options.CheckInterval = TimeSpan.FromSeconds(1);
                options.HealthCheckTags = byTag ? ["ready"] : [];
                options.HealthCheckPredicate = byTag ? null : check => check.Name == "database";
            });
        });

        status = HealthStatus.Unhealthy;

        await UntilStatusAsync(pair.Http, "/up", HttpStatusCode.ServiceUnavailable);
    }

    [Fact]
    public async Task HealthCheckTag_ThatNoCheckHas_DrawsAWarning()
    {
        var log = new RecordingLogger(LogLevel.Warning);

        await using var app = await fixture.StartAsync(
            fixture.NewName("api"), configure: builder => builder.Configuration["Konsul:Mesh:HealthCheckTags:0"] = "redy", log: log);

        Assert.True(log.Contains("No health check has the tag redy of Konsul:Mesh:HealthCheckTags."), $"{log}");
    }

    [Theory]
    [InlineData("UnframedGrpc", "true")]
    [InlineData("UNFRAMEDGRPC", "false")]
    public async Task Setting_ThatIsObsolete_DrawsAWarning(string key, string value)
    {
        var log = new RecordingLogger(LogLevel.Warning);

        await using var app = await fixture.StartAsync(
            fixture.NewName("api"), configure: builder => builder.Configuration[$"Konsul:Mesh:{key}"] = value, log: log);

        Assert.True(log.Contains($"The setting Konsul:Mesh:{key} is obsolete and has no effect."), $"{log}");
    }

    [Fact]
    public async Task HealthCheck_ThatHangs_IsNamed()
    {
        var port = FreePorts.Next();
        var builder = fixture.CreateBuilder(fixture.NewName("api"));
        builder.Configuration["Konsul:Mesh:HealthAddr"] = $"127.0.0.1:{port}";
        builder.Configuration["Konsul:Mesh:CheckTimeout"] = "1s";
        builder.Services.AddHealthChecks()
            .AddCheck("quick", () => HealthCheckResult.Healthy())
            .AddAsyncCheck("database", _ => new TaskCompletionSource<HealthCheckResult>().Task);
        await using var app = builder.Build();

        await app.StartAsync();

        await Eventually.HoldsAsync("the probe names the check", async () =>
            await ProbeAsync(port, "/ready") == "not ready: app: The app's health checks timed out: database.\n");
    }

    [Fact]
    public async Task AppProbe_BeforeTheAppHasStarted_SaysSo()
    {
        await using var pair = await fixture.StartPairAsync();
        var (name, port) = (fixture.NewName("eager"), FreePorts.Next());
        await fixture.Mesh.Server.SetIntentionAsync(name, pair.ApiName, "allow");
        var builder = fixture.CreateBuilder(name);
        builder.Configuration["Konsul:Mesh:HealthAddr"] = $"127.0.0.1:{port}";
        builder.Configuration["Konsul:Mesh:AppProbes"] = """{"live": {"httpGet": {"port": 80, "path": "/up"}}}""";
        await using var app = builder.Build();

        // The first call joins the mesh, which opens the probe port.
        await UntilStatusAsync(ClientOf(app, pair.ApiName), "/up", HttpStatusCode.OK);

        Assert.Equal("the app has not started, or has stopped\n", await ProbeAsync(port, "/app-health/live"));
    }

    private static async Task<string> ProbeAsync(int port, string path)
    {
        using var client = new HttpClient();
        using var response = await client.GetAsync($"http://127.0.0.1:{port}{path}");
        return await response.Content.ReadAsStringAsync();
    }

    private async Task<int> CountAsync(string path) => (await fixture.Mesh.Server.Http.GetFromJsonAsync<JsonArray>(path))!.Count;

    private sealed class Migration(int port) : IHostedService
    {
        public string? Result { get; private set; }

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            using var client = new TcpClient("127.0.0.1", port);
            Result = await TcpEcho.RoundTripAsync(client, "create table");
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
