using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Telemetry.Logging;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Hosting.Admin;

/// <summary>
/// <c>/metrics</c>, <c>/healthz</c>, <c>/ready</c>, <c>POST /drain</c>, <c>POST /log-level</c>, and what the program adds. It has no
/// authentication; <see cref="AdminAccess"/> restricts its callers by address. It keeps serving until the end of a drain.
/// </summary>
public sealed class AdminEndpoint : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, RequestDelegate> _gets = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, RequestDelegate> _posts = new(StringComparer.Ordinal);
    private readonly ConnectionEvictor _connections = new(maxConnections: 128);
    private readonly AdminOptions _options;
    private readonly ILogger _log;
    private WebApplication? _app;
    private IPAddress _bound = IPAddress.Loopback;

    public AdminEndpoint(AdminOptions options)
    {
        _options = options;
        _log = options.Logging.CreateLogger(typeof(AdminEndpoint).FullName!);
        _gets["/metrics"] = new MetricsHandler(options.Metrics).HandleAsync;
        _gets["/healthz"] = context => PlainResponse.WriteAsync(context, "alive\n");
        _gets["/ready"] = new ReadinessHandler(options.Readiness, () => options.Drain.IsDraining).HandleAsync;
        _posts["/drain"] = DrainAsync;
        if (options.Logging is LoggingSetup logging)
        {
            _gets["/log-level"] = context => PlainResponse.WriteAsync(context, LogLevels.NameOf(logging.Level) + "\n");
            _posts["/log-level"] = context => SetLogLevelAsync(context, logging);
        }
    }

    /// <summary>The bound port, after <see cref="StartAsync"/>.</summary>
    public int Port { get; private set; }

    /// <summary>Adds a page, also while running. A later handler of the same path replaces the earlier one.</summary>
    public void MapGet(string path, RequestDelegate handler) => _gets[path] = handler;

    /// <summary>The same for POST routes.</summary>
    public void MapPost(string path, RequestDelegate handler) => _posts[path] = handler;

    /// <param name="port">The transport to listen with; null for Kestrel's own sockets.</param>
    /// <exception cref="StartupException">Cannot listen (69).</exception>
    public async Task StartAsync(CancellationToken cancellationToken, InheritableListener? port = null)
    {
        var builder = BareHost.CreateBuilder(_options.Logging, port);
        builder.WebHost.ConfigureKestrel(Limit);
        _app = builder.Build();
        _app.Run(_connections.Track(HandleAsync));
        try
        {
            await _app.StartAsync(cancellationToken);
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
        {
            throw new StartupException(
                ExitCode.Unavailable, $"cannot listen on {_options.Spelling["admin-addr"]} {_options.Address}: {e.Message}", e);
        }

        var address = ((IApplicationBuilder)_app).ServerFeatures.Get<IServerAddressesFeature>()!.Addresses.First();
        Port = int.Parse(address.AsSpan(address.LastIndexOf(':') + 1), NumberStyles.None, CultureInfo.InvariantCulture);
        _log.LogInformation("Admin endpoint listening on {Address}.", address);
    }

    public async ValueTask DisposeAsync()
    {
        if (_app is { } app)
        {
            _app = null;
            await app.DisposeAsync();
        }
    }

    private void Limit(KestrelServerOptions kestrel)
    {
        kestrel.Limits.MaxRequestBodySize = 1024;
        kestrel.Limits.MaxRequestLineSize = 2048;
        kestrel.Limits.MaxRequestHeadersTotalSize = 8192;
        kestrel.Limits.MaxRequestHeaderCount = 50;
        kestrel.Limits.RequestHeadersTimeout = TimeSpan.FromSeconds(5);
        kestrel.Limits.KeepAliveTimeout = TimeSpan.FromSeconds(90);
        var endPoint = _options.Address.ToEndPoint();
        _bound = endPoint.Address;
        kestrel.Listen(endPoint, _connections.Configure);
    }

    private async Task HandleAsync(HttpContext context)
    {
        var method = context.Request.Method;
        var path = context.Request.Path.Value ?? "";
        var isGet = HttpMethods.IsGet(method) || HttpMethods.IsHead(method);
        var known = _gets.TryGetValue(path, out var get) | _posts.TryGetValue(path, out var post);
        var handler = isGet ? get : HttpMethods.IsPost(method) ? post : null;
        if (handler is null)
        {
            if (known)
            {
                context.Response.Headers.Allow = get is null ? "POST" : post is null ? "GET, HEAD" : "GET, HEAD, POST";
            }

            await PlainResponse.WriteAsync(context, known ? 405 : 404, known ? "method not allowed\n" : "not found\n");
            return;
        }

        if (Refusal(context, path, isGet) is { } refusal)
        {
            await PlainResponse.WriteAsync(context, 403, refusal + "\n");
            return;
        }

        try
        {
            await handler(context);
        }
        catch (Exception e) when (e is not (OperationCanceledException or Microsoft.AspNetCore.Http.BadHttpRequestException)
            && !context.Response.HasStarted)
        {
            _log.LogError(e, "Admin request to {Path} failed.", path);
            await PlainResponse.WriteAsync(context, 500, "internal error\n");
        }
    }

    private string? Refusal(HttpContext context, string path, bool isGet)
    {
        // Probes and scrapes may use any Host.
        if (isGet && path is "/metrics" or "/health" or "/healthz" or "/ready")
        {
            return null;
        }

        var client = context.Connection.RemoteIpAddress;
        if (_options.Access.Allows(client, _bound, isWrite: !isGet))
        {
            return _options.Browsers.Refusal(context);
        }

        var request = $"{context.Request.Method} {path}";
        var option = _options.Spelling[isGet ? AdminAccess.ReadOption : AdminAccess.WriteOption];
        return LocalCallers.IsForwarded(client)
            ? $"{request} is not allowed through the mesh"
            : $"{request} is not allowed from {client}; send it from this machine, or see a proxy's {option}";
    }

    private static async Task SetLogLevelAsync(HttpContext context, LoggingSetup logging)
    {
        var text = context.Request.Query["level"].ToString();
        if (text.Length == 0)
        {
            using var reader = new StreamReader(context.Request.Body);
            text = await reader.ReadToEndAsync(context.RequestAborted);
        }

        if (!LogLevels.TryParse(text, out var level))
        {
            await PlainResponse.WriteAsync(context, 400, $"level must be one of {string.Join(", ", LogLevels.Names)}\n");
            return;
        }

        logging.Level = level;
        await PlainResponse.WriteAsync(context, LogLevels.NameOf(level) + "\n");
    }

    private Task DrainAsync(HttpContext context)
    {
        _ = _options.Drain.StartAsync(_options.DrainTimeout);
        return PlainResponse.WriteAsync(context, "draining\n");
    }
}
