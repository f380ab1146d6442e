using System.Diagnostics;
using System.Diagnostics.Metrics;
using Konsul.Mesh.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Hosting.Lifecycle;

/// <summary>Kestrel with nothing around it: no configuration files, no environment, no signal handling of its own, our logging.</summary>
public static class BareHost
{
    private const string TelemetryName = "Konsul.Mesh.BareHost";

    /// <summary>Set the listeners with <c>builder.WebHost.ConfigureKestrel</c>.</summary>
    /// <param name="port">The transport of its only listener; null for Kestrel's own sockets.</param>
    public static WebApplicationBuilder CreateBuilder(ILoggerProvider logging, InheritableListener? port = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Logging.ClearProviders().SetMinimumLevel(LogLevel.Trace).AddProvider(logging);
        builder.WebHost.UseKestrelCore();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.ConfigureEndpointDefaults(listen => listen.Use(UnmapAddresses));
        });

        // The usual lifetime would stop the server at SIGTERM, before anything could drain.
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        RenameTelemetry(builder.Services);
        if (port is not null)
        {
            builder.Services.AddSingleton<IConnectionListenerFactory>(port);
        }

        return builder;
    }

    /// <summary>Under ASP.NET Core's names, an app in this process would report these requests as its own.</summary>
    private static void RenameTelemetry(IServiceCollection services)
    {
        services.AddSingleton(_ => new ActivitySource(TelemetryName));
        services.AddSingleton(_ => new DiagnosticListener(TelemetryName));
        services.AddSingleton<IMeterFactory, OneMeter>();
    }

    /// <summary>An IPv4 client has the same address in logs and rules, whether the listener is on 0.0.0.0 or on [::].</summary>
    private static ConnectionDelegate UnmapAddresses(ConnectionDelegate next) => connection =>
    {
        connection.RemoteEndPoint = DualStack.Unmap(connection.RemoteEndPoint);
        connection.LocalEndPoint = DualStack.Unmap(connection.LocalEndPoint);
        return next(connection);
    };

    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class OneMeter : IMeterFactory
    {
        private readonly Meter _meter = new(TelemetryName);

        public Meter Create(MeterOptions options) => _meter;

        public void Dispose() => _meter.Dispose();
    }
}
