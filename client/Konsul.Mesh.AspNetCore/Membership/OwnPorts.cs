using System.Net;
using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Sidecar.Admin;
using Konsul.Mesh.Proxy.Sidecar.Health;
using Konsul.Mesh.Proxy.Sidecar.Joining;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>The sidecar's probe port and admin port, each only if the app asks for it. Neither leads to the app's own routes.</summary>
internal sealed class OwnPorts : IAsyncDisposable
{
    /// <summary>The injector names a container's readiness probe CONTAINER.readiness.</summary>
    private const string ReadinessProbeSuffix = ".readiness";

    private readonly HealthEndpoint _health;
    private readonly AdminEndpoint? _admin;
    private readonly InheritableListener _healthPort = new();

    /// <param name="drain">Makes the readiness probe fail once it has begun.</param>
    public OwnPorts(MeshSettings settings, MeshMember member, ProxyEngine engine, Drain drain)
    {
        var (loggers, metrics, readiness, time) = member.Context;
        var options = member.Options;
        var state = member.State;
        var logs = new OwnServerLogs(loggers);
        var host = new AdminOptions(options.AdminAddress, metrics.Registry, readiness, drain, options.DrainTimeout, logs)
        {
            Access = options.AdminAccess,
            Browsers = new BrowserGuard([.. options.AllowedHosts, options.AdminAddress.Host]) { Spelling = options.Spelling },
            Spelling = options.Spelling,
        };
        _health = new HealthEndpoint(host, options, state.WriteLivenessAsync, state.Serving, time)
        {
            Prober = new AppProber(options.Limits.HostedApp, options.Limits.Buffers),

            // A container has one readiness probe, and no sidecar's probe keeps this pod unready until it has joined.
            ProbeObstacle = name => name.EndsWith(ReadinessProbeSuffix, StringComparison.Ordinal) ? state.Unavailability : null,
        };
        if (!settings.Values.IsSet("admin-addr"))
        {
            return;
        }

        _admin = new AdminEndpoint(host);
        _admin.MapGet("/healthz", state.WriteLivenessAsync);
        _admin.MapGet("/health", state.WriteLivenessAsync);
        AdminPages.Map(_admin, engine, () => state.Discovery, member.Identity, member.LinkedIdentities, time);

        // Turns callers away. Only the app ends its process.
        _admin.MapPost("/drain", http =>
        {
            state.Withdraw();
            return PlainResponse.WriteAsync(http, "draining\n");
        });
    }

    /// <summary>Null without a probe port, and before the start.</summary>
    public IPEndPoint? HealthAddress => _healthPort.Socket?.LocalEndPoint as IPEndPoint;

    /// <exception cref="StartupException">An address cannot be bound.</exception>
    public async Task StartAsync()
    {
        await _health.StartAsync(_healthPort);
        await (_admin?.StartAsync(CancellationToken.None) ?? Task.CompletedTask);
    }

    public async ValueTask DisposeAsync()
    {
        await _health.DisposeAsync();
        await (_admin?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
