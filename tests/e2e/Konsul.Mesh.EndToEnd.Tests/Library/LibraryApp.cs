using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.EndToEnd.Tests.Library;

/// <summary>An ASP.NET Core app in this process that joins the mesh with the library, through its public API alone.</summary>
internal sealed class LibraryApp : IAsyncDisposable
{
    private readonly WebApplication _app;

    private LibraryApp(WebApplication app, RecordingLogger log)
    {
        _app = app;
        Log = log;
    }

    public RecordingLogger Log { get; }

    /// <param name="settings">The section <c>Konsul:Mesh</c>.</param>
    /// <param name="handle">Answers every request.</param>
    public static Task<LibraryApp> StartAsync(IDictionary<string, string?> settings, RequestDelegate handle) =>
        StartAsync(settings, _ => { }, app => app.Run(handle));

    /// <summary>Returns once the host has started, which does not wait for a server.</summary>
    public static async Task<LibraryApp> StartAsync(
        IDictionary<string, string?> settings, Action<WebApplicationBuilder> configure, Action<WebApplication> map)
    {
        var log = new RecordingLogger(LogLevel.Information);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Configuration.AddInMemoryCollection(settings.Select(s => KeyValuePair.Create($"Konsul:Mesh:{s.Key}", s.Value)));
        builder.Logging.AddProvider(new LogProvider(log)).AddFilter("Microsoft", LogLevel.Warning).AddFilter("System", LogLevel.Warning);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(FakeApp.RaiseLimits);
        builder.Services.ConfigureHttpClientDefaults(client => client.ConfigurePrimaryHttpMessageHandler(() => Confine(new())));
        configure(builder);
        builder.AddKonsulMesh();

        var app = builder.Build();
        map(app);
        await app.StartAsync();
        return new LibraryApp(app, log);
    }

    public async Task WaitUntilJoinedAsync()
    {
        try
        {
            await _app.Services.GetRequiredService<IKonsulMesh>().WaitUntilJoinedAsync().WaitAsync(Eventually.DefaultTimeout);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"The app has not joined the mesh: {Log}", e);
        }
    }

    /// <summary>A client of <c>IHttpClientFactory</c> for <c>http://SERVICE</c>.</summary>
    public HttpClient CreateClient(string service)
    {
        var client = _app.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        client.BaseAddress = new Uri($"http://{service}");
        return client;
    }

    public HttpMessageHandler CreateHandler(SocketsHttpHandler handler) =>
        _app.Services.GetRequiredService<IKonsulMesh>().CreateHandler(Confine(handler));

    /// <summary>Stops as it would on SIGTERM.</summary>
    public Task StopAsync() => _app.StopAsync();

    /// <summary>Stops without a drain.</summary>
    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync(new CancellationToken(canceled: true));
        await _app.DisposeAsync();
    }

    /// <summary>Makes a call fail if the mesh does not take it. It would otherwise go to whatever DNS gives for the name.</summary>
    private static SocketsHttpHandler Confine(SocketsHttpHandler handler)
    {
        handler.UseProxy = false;
        handler.ConnectCallback = (context, _) => throw new IOException($"The mesh does not know {context.DnsEndPoint.Host}.");
        return handler;
    }

    private sealed class LogProvider(ILogger log) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void Dispose()
        {
        }
    }
}
