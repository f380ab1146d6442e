using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using static Konsul.Mesh.EndToEnd.Tests.InProcess.InProcessFixture;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>The library follows its host's start, health, settings and stop.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class LifetimeTests(InProcessFixture fixture)
{
    [Fact]
    public async Task HealthChecks_DecideReadinessAndTraffic()
    {
        var (status, port) = (HealthStatus.Healthy, FreePorts.Next());
        await using var pair = await fixture.StartPairAsync(server: builder =>
        {
            builder.Configuration["Konsul:Mesh:CheckInterval"] = "00:00:01";
            builder.Configuration["Konsul:Mesh:HealthAddr"] = $"127.0.0.1:{port}";
            builder.Configuration["Konsul:Mesh:AppProbes"] = """{"live": {"httpGet": {"port": 8080, "path": "/up"}}}""";
            builder.Services.AddHealthChecks().AddCheck("database", () => new HealthCheckResult(status, "password=secret"));
        });
        using var probes = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };

        Assert.Equal("ready\n", await probes.GetStringAsync("/ready"));
        Assert.Equal("ok\n", await probes.GetStringAsync("/app-health/live"));
        Assert.Equal(HttpStatusCode.NotFound, (await probes.GetAsync("/up")).StatusCode);

        status = HealthStatus.Unhealthy;
        await UntilStatusAsync(pair.Http, "/up", HttpStatusCode.ServiceUnavailable);
        Assert.Equal("not ready: app: Unhealthy: database.\n", await (await probes.GetAsync("/ready")).Content.ReadAsStringAsync());

        status = HealthStatus.Degraded;
        await UntilStatusAsync(pair.Http, "/up", HttpStatusCode.OK);
    }

    [Fact]
    public async Task Stop_FinishesItsRequestsWithTheirOwnCalls_AndLosesNone()
    {
        await using var pair = await fixture.StartPairAsync();
        var (entered, release) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        await fixture.Mesh.Server.SetIntentionAsync(pair.ApiName, pair.WebName, "allow");
        await using var second = await fixture.StartAsync(pair.ApiName, app => app.MapGet("/slow", async () =>
        {
            entered.TrySetResult();
            await release.Task;
            return await ClientOf(app, pair.WebName).GetStringAsync("/up");
        }));
        await UntilStatusAsync(ClientOf(second, pair.WebName), "/up", HttpStatusCode.OK);
        var slow = Task.Run(async () =>
        {
            HttpResponseMessage response;
            while ((response = await pair.Http.GetAsync("/slow")).StatusCode == HttpStatusCode.NotFound)
            {
                await Task.Delay(10);
            }

            return await response.Content.ReadAsStringAsync();
        });
        await entered.Task.WaitAsync(Eventually.DefaultTimeout);
        second.Lifetime.ApplicationStopping.Register(() => Task.Delay(200).ContinueWith(_ => release.SetResult(), TaskScheduler.Default));

        var stopping = second.StopAsync();
        while (!stopping.IsCompleted)
        {
            Assert.Equal(pair.ApiName, await pair.Http.GetStringAsync("/up"));
        }

        Assert.Equal(pair.WebName, await slow);
        Assert.Single((await fixture.Mesh.Server.Http.GetFromJsonAsync<JsonArray>($"/v1/catalog/service/{pair.ApiName}"))!);
    }

    [Fact]
    public async Task Worker_CallsBeforeItsHostHasStarted()
    {
        await using var pair = await fixture.StartPairAsync();
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "Shop.Nightly_Job" });
        builder.AddKonsulMesh(options => options.Server = fixture.Mesh.Server.GrpcAddress);
        await fixture.Mesh.Server.SetIntentionAsync("shop-nightly-job", pair.ApiName, "allow");
        using var host = builder.Build();

        var client = host.Services.GetRequiredService<IHttpClientFactory>().CreateClient();

        await UntilStatusAsync(client, $"http://{pair.ApiName}/up", HttpStatusCode.OK);
    }

    [Fact]
    public async Task WithoutAServer_TheAppStartsUnreadyAndSendsNothingInPlaintext()
    {
        var port = FreePorts.Next();
        var builder = fixture.CreateBuilder(fixture.NewName("web"));
        builder.Configuration["Konsul:Mesh:Server"] = $"127.0.0.1:{FreePorts.Next()}";
        builder.Configuration["Konsul:Mesh:HealthAddr"] = $"127.0.0.1:{port}";
        await using var app = builder.Build();

        await app.StartAsync();

        await UntilStatusAsync(ClientOf(app), $"http://127.0.0.1:{port}/ready", HttpStatusCode.ServiceUnavailable);
        var failure = await Assert.ThrowsAsync<HttpRequestException>(() => ClientOf(app).GetAsync("http://api.test/"));
        Assert.Contains("has not joined the mesh", failure.Message);
        await app.StopAsync();
    }

    [Theory]
    [InlineData("HealthAddr", "127.0.0.1")]
    [InlineData("Upstream", "db")]
    public async Task TakenPort_FailsTheStartByName(string setting, string beforePort)
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var builder = fixture.CreateBuilder(fixture.NewName("web"));
        builder.Configuration[$"Konsul:Mesh:{setting}"] = $"{beforePort}:{((IPEndPoint)taken.LocalEndpoint).Port}";
        await using var app = builder.Build();

        var failure = await Assert.ThrowsAsync<OptionsValidationException>(() => app.StartAsync());

        Assert.StartsWith($"cannot listen on Konsul:Mesh:{setting}", failure.Message);
    }

    [Fact]
    public async Task ChangedSettings_TakeEffectOrDrawAWarning()
    {
        await using var pair = await fixture.StartPairAsync();
        var (port, log) = (FreePorts.Next(), new RecordingLogger(LogLevel.Warning));
        await using var web = await fixture.StartAsync(pair.WebName, log: log);

        web.Configuration["Konsul:Mesh:Upstream"] = $"{pair.ApiName}:{port}";
        web.Configuration["Konsul:Mesh:MaxStreams"] = "10";
        ((IConfigurationRoot)web.Configuration).Reload();

        await UntilStatusAsync(ClientOf(web), $"http://127.0.0.1:{port}/up", HttpStatusCode.OK);
        Assert.True(log.Contains("require a restart: Konsul:Mesh:MaxStreams"), $"{log}");
    }

    [Fact]
    public async Task Advice_InTheLog_NamesSettingsAndNoFlags()
    {
        var log = new RecordingLogger(LogLevel.Debug);

        await using var web = await fixture.StartAsync(fixture.NewName("web"), log: log);

        Assert.True(log.Contains("Konsul:Mesh:CaCert") && !log.Contains(" --"), $"{log}");
    }

    [Fact]
    public async Task Meter_OfTheApp_CountsItsCalls()
    {
        await using var pair = await fixture.StartPairAsync();
        var (meters, sources) = (pair.Api.Services.GetRequiredService<IMeterFactory>(), new List<object?>());
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, own) =>
            {
                if (instrument is { Name: "konsul.mesh.requests", Meter.Name: "Konsul.Mesh" } && instrument.Meter.Scope == meters)
                {
                    own.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<double>((_, _, tags, _) =>
            sources.Add(tags.ToArray().Single(t => t.Key == "source_service").Value));
        listener.Start();

        await Eventually.HoldsAsync("the call is counted", () =>
        {
            listener.RecordObservableInstruments();
            return Task.FromResult(sources.Contains(pair.WebName));
        });
    }
}
