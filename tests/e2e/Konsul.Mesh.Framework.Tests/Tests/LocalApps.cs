using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace FrameworkTests;

/// <summary>Apps in the process of the tests: members of the mesh, and servers outside it.</summary>
public sealed class LocalApps(Sites sites) : IAsyncDisposable
{
    /// <summary>127.0.0.9, in a form that does not count as loopback.</summary>
    public const string OutsideHost = "[::ffff:127.0.0.9]";

    private static int _lastName;

    private readonly ConcurrentQueue<WebApplication> _apps = new();

    public static X509Certificate2 Certificate { get; } = new CertificateRequest("CN=outside", ECDsa.Create(), HashAlgorithmName.SHA256)
        .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));

    public static string NewName() => $"local{Interlocked.Increment(ref _lastName)}";

    /// <param name="service">Null for an app without the library.</param>
    public WebApplicationBuilder CreateBuilder(string? service)
    {
        var builder = WebApplication.CreateBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        if (service is not null)
        {
            builder.Configuration.AddInMemoryCollection(sites.SettingsOf(service));
            builder.AddKonsulMesh();
        }

        return builder;
    }

    public async Task<WebApplication> StartAsync(
        string? service, Action<IServiceCollection>? add = null, Action<WebApplication>? map = null)
    {
        var builder = CreateBuilder(service);
        add?.Invoke(builder.Services);
        return await StartAsync(builder, map);
    }

    public Task StartOutsideAsync(int port, HttpProtocols protocols, bool usesTls, Action<WebApplication> map)
    {
        var builder = CreateBuilder(service: null);
        builder.Services.AddGrpc().Services.AddGrpcHealthChecks().AddCheck("self", () => HealthCheckResult.Healthy());
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Parse("127.0.0.9"), port, endpoint =>
        {
            endpoint.Protocols = protocols;
            if (usesTls)
            {
                endpoint.UseHttps(Certificate);
            }
        }));
        return StartAsync(builder, map);
    }

    /// <summary>Starts a member that may call the service, and returns once it reaches that.</summary>
    public async Task<WebApplication> StartCallerAsync(string service, Action<IServiceCollection>? add = null)
    {
        var name = NewName();
        await sites.AllowAsync(name, service);
        var caller = await StartAsync(name, add);
        await sites.Programs.EventuallyAsync(() => caller.CreateClient().GetStringAsync($"http://{service}/up"));
        return caller;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var app in _apps)
        {
            await app.DisposeAsync();
        }
    }

    private async Task<WebApplication> StartAsync(WebApplicationBuilder builder, Action<WebApplication>? map)
    {
        var app = builder.Build();
        _apps.Enqueue(app);
        app.MapGet("/up", () => "up");
        map?.Invoke(app);
        await app.StartAsync();
        await (app.Services.GetService<IKonsulMesh>()?.WaitUntilJoinedAsync() ?? Task.CompletedTask);
        return app;
    }
}

public static class LocalAppExtensions
{
    public static HttpClient CreateClient(this WebApplication app, string name = "") =>
        app.Services.GetRequiredService<IHttpClientFactory>().CreateClient(name);
}
