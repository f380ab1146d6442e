using System.Net;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>A real server that denies by default. Tests add apps with the library, in this process, under names of their own.</summary>
public sealed class InProcessFixture : IAsyncLifetime
{
    private int _lastName;

    public MeshHarness Mesh { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Mesh = await MeshHarness.StartAsync();
        await Mesh.Server.SetIntentionAsync("*", "*", "deny");
    }

    public ValueTask DisposeAsync() => Mesh.DisposeAsync();

    public string NewName(string role) => $"{role}{Interlocked.Increment(ref _lastName)}";

    public WebApplicationBuilder CreateBuilder(string service, RecordingLogger? log = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddProvider(new OneLogger(log ?? new RecordingLogger(LogLevel.None)));
        builder.Configuration["Konsul:Mesh:Service"] = service;
        builder.Configuration["Konsul:Mesh:Server"] = Mesh.Server.GrpcAddress;
        builder.Configuration["Konsul:Mesh:InboundAddr"] = "127.0.0.1:0";
        return builder.AddKonsulMesh();
    }

    public async Task<WebApplication> StartAsync(
        string service, Action<WebApplication>? map = null, Action<WebApplicationBuilder>? configure = null, RecordingLogger? log = null)
    {
        var builder = CreateBuilder(service, log);
        configure?.Invoke(builder);
        var app = builder.Build();
        app.MapGet("/up", () => service);
        map?.Invoke(app);
        await app.StartAsync();
        await app.Services.GetRequiredService<IKonsulMesh>().WaitUntilJoinedAsync().WaitAsync(Eventually.DefaultTimeout);
        return app;
    }

    /// <summary>Starts two apps, and returns once the first reaches the second.</summary>
    public async Task<AppPair> StartPairAsync(
        Action<WebApplication>? map = null, Action<WebApplicationBuilder>? server = null,
        Action<WebApplicationBuilder, string>? client = null)
    {
        var (web, api) = (NewName("web"), NewName("api"));
        await Mesh.Server.SetIntentionAsync(web, api, "allow");
        var apps = await Task.WhenAll(StartAsync(web, configure: builder => client?.Invoke(builder, api)), StartAsync(api, map, server));
        var pair = new AppPair(web, apps[0], api, apps[1]);
        await UntilStatusAsync(pair.Http, "/up", HttpStatusCode.OK);
        return pair;
    }

    public static HttpClient ClientOf(WebApplication app, string? service = null, string name = "")
    {
        var client = app.Services.GetRequiredService<IHttpClientFactory>().CreateClient(name);
        client.BaseAddress = service is null ? client.BaseAddress : new Uri($"http://{service}");
        return client;
    }

    public static Task UntilStatusAsync(HttpClient client, string url, HttpStatusCode status) =>
        Eventually.HoldsAsync($"{url} responds with {status}", async () =>
        {
            using var response = await client.GetAsync(url);
            return response.StatusCode == status ? null : $"{response.StatusCode} {await response.Content.ReadAsStringAsync()}";
        });

    public sealed record AppPair(string WebName, WebApplication Web, string ApiName, WebApplication Api) : IAsyncDisposable
    {
        public HttpClient Http { get; } = ClientOf(Web, ApiName);

        public IKonsulMesh WebMesh => Web.Services.GetRequiredService<IKonsulMesh>();

        public async ValueTask DisposeAsync()
        {
            await Web.DisposeAsync();
            await Api.DisposeAsync();
        }
    }

    private sealed class OneLogger(ILogger log) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void Dispose()
        {
            // The test owns the logger.
        }
    }
}

[CollectionDefinition(nameof(InProcessMesh))]
public sealed class InProcessMesh : ICollectionFixture<InProcessFixture>;
