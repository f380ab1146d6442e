using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.TestKit.Apps;

/// <summary>An app that knows nothing of the mesh, on a free loopback port, with the handler that a test gives it.</summary>
public sealed class FakeApp : IAsyncDisposable
{
    private readonly WebApplication _app;

    private FakeApp(WebApplication app)
    {
        _app = app;
        var address = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
        Port = new Uri(address).Port;
    }

    public int Port { get; }

    /// <param name="handle">Answers every request.</param>
    /// <param name="protocols">HTTP/1.1 unless said otherwise; Http2 means h2c by prior knowledge.</param>
    /// <param name="port">0 asks for a free one.</param>
    /// <param name="address">Default: 127.0.0.1.</param>
    /// <param name="certificate">Set: it speaks TLS with it.</param>
    public static async Task<FakeApp> StartAsync(
        RequestDelegate handle, HttpProtocols protocols = HttpProtocols.Http1, int port = 0, System.Net.IPAddress? address = null,
        X509Certificate2? certificate = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            RaiseLimits(kestrel);
            kestrel.Listen(address ?? System.Net.IPAddress.Loopback, port, listen =>
            {
                listen.Protocols = protocols;
                if (certificate is not null)
                {
                    listen.UseHttps(certificate);
                }
            });
        });
        if (certificate is not null)
        {
            builder.WebHost.UseKestrelHttpsConfiguration();
        }

        var app = builder.Build();
        app.UseWebSockets();
        app.Run(handle);
        await app.StartAsync();
        return new FakeApp(app);
    }

    /// <summary>So that a test meets the limits of the mesh, and not those of its app.</summary>
    public static void RaiseLimits(KestrelServerOptions kestrel)
    {
        kestrel.Limits.MaxRequestBodySize = null;
        kestrel.Limits.MaxRequestHeaderCount = 1000;
        kestrel.Limits.MaxRequestHeadersTotalSize = 1024 * 1024;
        kestrel.Limits.MinRequestBodyDataRate = null;
        kestrel.Limits.MinResponseDataRate = null;
    }

    /// <summary>Answers every request with <paramref name="text"/>.</summary>
    public static Task<FakeApp> SayingAsync(string text, int port = 0, System.Net.IPAddress? address = null) =>
        StartAsync(context => context.Response.WriteAsync(text), port: port, address: address);

    public async ValueTask DisposeAsync()
    {
        using var now = new CancellationTokenSource();
        await now.CancelAsync();
        await _app.StopAsync(now.Token);
        await _app.DisposeAsync();
    }
}
