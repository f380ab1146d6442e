using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Core.Gateways.Ingress;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Health;

/// <summary>--health-addr: probes and metrics for the kubelet and Prometheus, without the rest of the admin API.</summary>
/// <param name="serving">Completes when the proxy can first take traffic.</param>
/// <param name="host">Supplies the metrics, the readiness, the drain and the logging.</param>
internal sealed class HealthEndpoint(AdminOptions host, SidecarOptions options, RequestDelegate liveness, Task serving, TimeProvider time)
    : IAsyncDisposable
{
    private const string AppHealth = "/app-health/";

    /// <summary>How long <c>/ready?wait</c> holds a request while the proxy starts.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan HeadersTimeout = TimeSpan.FromSeconds(5);

    private readonly ReadinessHandler _readiness = new(host.Readiness, () => host.Drain.IsDraining);
    private readonly MetricsHandler _metrics = new(host.Metrics);
    private readonly ILogger _log = host.Logging.CreateLogger(LogCategories.HealthEndpoint);
    private WebApplication? _app;

    public AppProber Prober { get; init; } = AppProber.OverSockets;

    /// <summary>Given the name of an app probe, why it fails without asking the app; null to run it.</summary>
    public Func<string, string?> ProbeObstacle { get; init; } = _ => null;

    /// <exception cref="StartupException">Cannot listen (69).</exception>
    public async Task StartAsync(InheritableListener port)
    {
        if (options.Health is not var (address, fallbackPorts))
            return;
        port.FallbackPorts = fallbackPorts;
        var endPoint = address.ToEndPoint();
        if (endPoint.Address.Equals(IPAddress.Any))
            endPoint.Address = DualStack.Bindable(IPAddress.IPv6Any);
        var connections = new ConnectionEvictor(maxConnections: 128);
        var builder = BareHost.CreateBuilder(host.Logging, port);
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = 0;
            kestrel.Limits.RequestHeadersTimeout = HeadersTimeout;
            kestrel.Listen(endPoint, listen =>
            {
                connections.Configure(listen);
                if (!options.Limits.ProxyProtocolFrom.IsEmpty)
                    listen.Use(next => connection => SkipProxyHeaderAsync(connection, next));
            });
        });
        _app = builder.Build();
        _app.Run(connections.Track(HandleAsync));
        try
        {
            await _app.StartAsync();
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new StartupException(
                ExitCode.Unavailable, $"cannot listen on {options.Spelling["health-addr"]} {address}: {e.Message}", e);
        }

        _log.LogInformation("Health endpoint listening on {Address}.", port.EndPoint);
    }

    public ValueTask DisposeAsync() => _app?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task SkipProxyHeaderAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using var limit = new CancellationTokenSource(HeadersTimeout, time);
        try
        {
            await OptionalProxyHeader.SkipAsync(connection.Transport.Input, limit.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The client is silent or gone.
            return;
        }

        await next(connection);
    }

    private Task HandleAsync(HttpContext http)
    {
        if (!HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsHead(http.Request.Method))
        {
            http.Response.Headers.Allow = "GET, HEAD";
            return PlainResponse.WriteAsync(http, 405, "method not allowed\n");
        }

        return (http.Request.Path.Value ?? "") switch
        {
            "/ready" => ReadyAsync(http),
            "/healthz" or "/health" => liveness(http),
            "/metrics" => _metrics.HandleAsync(http),
            var path when path.StartsWith(AppHealth, StringComparison.Ordinal) && options.AppProbes.ContainsKey(path[AppHealth.Length..]) =>
                ProbeAsync(http, path[AppHealth.Length..]),
            _ => PlainResponse.WriteAsync(http, 404, "not found\n"),
        };
    }

    private async Task ReadyAsync(HttpContext http)
    {
        if (http.Request.Query.ContainsKey("wait"))
            await serving.WaitAsync(MaxWait, time, http.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _readiness.HandleAsync(http);
    }

    private async Task ProbeAsync(HttpContext http, string name)
    {
        var userAgent = http.Request.Headers.UserAgent.ToString();
        var failure = ProbeObstacle(name) ?? await Prober.RunAsync(options.AppProbes[name], userAgent, time, http.RequestAborted);

        // A lifecycle hook's name ends in /TOKEN, which is a secret.
        if (failure is not null)
            _log.LogInformation("App probe {Name} failed: {Reason}", name.Split('/')[0], failure);
        await PlainResponse.WriteAsync(http, failure is null ? 200 : 503, $"{failure ?? "ok"}\n");
    }
}
