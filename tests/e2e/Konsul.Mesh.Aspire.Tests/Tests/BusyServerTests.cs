using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AspireTests;

public sealed class BusyServerTests
{
    [Fact]
    public async Task Intentions_ThatTheServerTurnsAwayAtFirst_AreAllWritten()
    {
        const int Projects = 6;
        await using var app = new TestApp();
        var konsul = app.Builder.AddKonsul().WithArgs("--request-limits", "enforcing", "--write-rate", "1");
        for (var i = 0; i < Projects; i++)
        {
            app.AddRelay($"api{i}").WithKonsul(konsul).WithExplicitStart();
        }

        await app.StartAsync("konsul");

        await TestApp.EventuallyAsync(async () =>
        {
            var entries = JsonNode.Parse(await app.GetAsync("konsul", "/v1/config/service-intentions"))!;
            Assert.Equal(Projects, entries.AsArray().Count);
        });
    }

    /// <summary>The test's own server has the port of the API, and the real one listens elsewhere.</summary>
    [Fact]
    public async Task Intentions_ThatKeepFailing_DrawOneErrorAndAreWrittenLater()
    {
        const int Failures = 12;
        var attempts = 0;
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        await using var api = builder.Build();
        api.Urls.Add("http://127.0.0.1:0");
        api.MapGet("/ready", () => "ready");
        api.MapPut("/v1/config", () => ++attempts <= Failures ? Results.Text("disk full", statusCode: 500) : Results.Ok());
        await api.StartAsync();
        await using var app = new TestApp();
        var konsul = app.Builder.AddKonsul(port: new Uri(api.Urls.Single()).Port)
            .WithArgs(context => context.Args[context.Args.IndexOf("--http-addr") + 1] = "127.0.0.1:0");
        app.AddRelay("api").WithKonsul(konsul).WithExplicitStart();

        await app.StartAsync();

        var log = await ReadLogAsync(app, konsul.Resource, until: $"Wrote the intentions of api after {Failures} failed attempts.");
        var error = Assert.Single(log, line => line.IsErrorMessage && line.Content.Contains("intentions of api"));
        Assert.Contains("in 10 attempts", error.Content);
        Assert.Contains("The server responded with 500. disk full", error.Content);
    }

    private static async Task<List<LogLine>> ReadLogAsync(TestApp app, IResource resource, string until)
    {
        using var deadline = new CancellationTokenSource(TestApp.Patience);
        var logs = app.App.Services.GetRequiredService<ResourceLoggerService>();
        List<LogLine> lines = [];
        await foreach (var batch in logs.WatchAsync(resource).WithCancellation(deadline.Token))
        {
            lines.AddRange(batch);
            if (batch.Any(line => line.Content.Contains(until)))
            {
                return lines;
            }
        }

        throw new TimeoutException($"The log does not say: {until}\n{string.Join('\n', lines)}");
    }
}
