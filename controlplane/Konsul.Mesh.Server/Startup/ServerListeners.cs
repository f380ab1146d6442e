using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Audit;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.Server.Http.Protection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// The API's ports: plaintext HTTP/1.1, optionally HTTPS, and the gRPC port. The latter also serves the HTTP API, so that a proxy needs
/// one connection for its discovery stream, its certificates and what its local agent API relays.
/// </summary>
internal sealed class ServerListeners : IAsyncDisposable
{
    private static readonly TimeSpan HeadersTimeout = TimeSpan.FromSeconds(30);
    private readonly WebApplication _app;
    private readonly ClosableTransport _transport;
    private readonly ConnectionDrain _clients;
    private readonly CancellationToken _forced;

    private ServerListeners(WebApplication app, ConnectionDrain clients, CancellationToken forced)
    {
        (_app, _clients, _forced) = (app, clients, forced);
        _transport = (ClosableTransport)app.Services.GetRequiredService<IConnectionListenerFactory>();
    }

    public int HttpPort { get; private init; }

    public int HttpsPort { get; private init; }

    public int GrpcPort { get; private init; }

    public int WanPort { get; private init; }

    public int MetricsPort { get; private init; }

    public static async Task<ServerListeners> StartAsync(
        ServerSettings settings, ServerParts parts, ServerCertificate certificate, HttpsCredentials? credentials,
        ProtectionMetrics protection, RequestGate gate, AclTransitionGuard transition, LoadShedder shedder, ApiMiddleware api,
        Wire.V1.Certificates.CertificatesBase certificates, Wire.V1.Discovery.DiscoveryBase discovery, Wire.V1.Traffic.TrafficBase traffic,
        Wire.PeeringV1.PeerStream.PeerStreamBase peering, ConnectionDrain clients,
        MisdirectedClients misdirected, AuditLog? audit, CancellationToken cancellationToken)
    {
        var builder = BareHost.CreateBuilder(parts.Logging);
        var connections = new ConnectionLimit(settings.Protection.MaxConnectionsPerClient, protection, parts.Time);
        builder.Services.AddSingleton(settings.Protection).AddSingleton(protection).AddSingleton<LimitedTransport>();
        builder.Services.AddSingleton<IConnectionListenerFactory, ClosableTransport>();
        builder.Services.AddSingleton(parts.Time);
        builder.Services.AddSingleton(clients);
        builder.Services.AddGrpc();
        GrpcAudit.Register(builder.Services, audit);
        ListenOptions? plain = null, secure = null, grpc = null, wan = null, metrics = null;
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            Limit(kestrel);
            if (settings.HttpEnabled)
            {
                kestrel.Listen(settings.Http.ToEndPoint(), listen =>
                {
                    clients.Watch(plain = listen);
                    connections.Watch(listen);
                    misdirected.Watch(listen);
                    listen.Protocols = HttpProtocols.Http1;
                });
            }

            if (settings.Https is { } https)
            {
                kestrel.Listen(https.Address.ToEndPoint(), listen =>
                {
                    clients.Watch(secure = listen);
                    listen.Protocols = HttpProtocols.Http1AndHttp2;
                    listen.UseHttps(Tls(settings, _ => credentials!.Handshake(() => certificate.Current), WarnThrough(listen), shedder));

                    // Inside TLS, where the client can read the 429.
                    connections.Watch(listen);
                });
            }

            foreach (var also in settings.HttpAlso)
            {
                kestrel.Listen(also, listen =>
                {
                    clients.Watch(listen);
                    if (also is IPEndPoint)
                        connections.Watch(listen);
                    misdirected.Watch(listen);
                    listen.Protocols = HttpProtocols.Http1;
                });
            }

            if (settings.Metrics is { } monitoring)
            {
                kestrel.Listen(monitoring.ToEndPoint(), listen =>
                {
                    clients.Watch(metrics = listen);
                    connections.Watch(listen);
                    MetricsPortGuard.Mark(listen);
                    misdirected.Watch(listen);
                    listen.Protocols = HttpProtocols.Http1;
                });
            }

            kestrel.Listen(settings.Grpc.ToEndPoint(), listen => Secure(grpc = listen));
            if (settings.Wan is { } address)
                kestrel.Listen(address.ToEndPoint(), listen => WanGuard.Mark(Secure(wan = listen)));

            ListenOptions Secure(ListenOptions listen)
            {
                clients.Watch(listen);
                listen.Protocols = HttpProtocols.Http1AndHttp2;
                listen.UseHttps(Tls(settings, certificate.Handshake, WarnThrough(listen), shedder));
                return listen;
            }
        });

        var app = builder.Build();
        app.Use(ConnectionDrain.InvokeAsync);
        if (audit is not null)
            app.Use((http, next) => RequestAudit.InvokeAsync(audit, http, next));
        app.Use((http, next) => WanGuard.InvokeAsync(http, next, certificate));
        app.Use(MetricsPortGuard.InvokeAsync);
        app.UseRouting();
        app.Use((http, next) => StaleReadGuard.InvokeAsync(http, next, certificate, secure?.IPEndPoint?.Port));
        app.Use(transition.InvokeAsync);
        app.Use((http, next) => http.GetEndpoint() is null || !http.Request.IsHttps ? gate.InvokeAsync(http, api.InvokeAsync) : next(http));
        app.MapGrpcService(Wire.V1.Certificates.BindService(certificates));
        app.MapGrpcService(Wire.V1.Discovery.BindService(discovery));
        app.MapGrpcService(Wire.V1.Traffic.BindService(traffic));
        app.MapGrpcService(Wire.PeeringV1.PeerStream.BindService(peering));
        app.MapGrpcReflection(Wire.V1.Certificates.Descriptor, Wire.V1.Discovery.Descriptor, Wire.V1.Traffic.Descriptor);
        var sockets = settings.HttpAlso.OfType<UnixDomainSocketEndPoint>().Select(s => s.ToString()).ToList();
        sockets.ForEach(HttpSocket.Clear);
        try
        {
            await app.StartAsync(cancellationToken);
            sockets.ForEach(s => HttpSocket.Permit(s, settings.HttpSocketMode));
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await app.DisposeAsync();
            var configured = new[] { plain, secure, wan, metrics }.OfType<ListenOptions>().Select(listen => listen.EndPoint);
            var addresses = string.Join(", ", configured.Concat(settings.HttpAlso));
            throw new StartupException(
                ExitCode.Unavailable, $"cannot listen on {addresses} and {settings.Grpc}: {e.Message.TrimEnd('.')}", e);
        }

        return new ServerListeners(app, clients, parts.Drain.Forced)
        {
            HttpPort = (plain ?? secure)!.IPEndPoint!.Port,
            HttpsPort = secure?.IPEndPoint!.Port ?? 0,
            GrpcPort = grpc!.IPEndPoint!.Port,
            WanPort = wan?.IPEndPoint!.Port ?? 0,
            MetricsPort = metrics?.IPEndPoint!.Port ?? 0,
        };
    }

    /// <summary>Stops accepting, and waits until active clients disconnect or the drain times out.</summary>
    public async Task DrainAsync()
    {
        await _transport.CloseAsync();
        try
        {
            await _clients.EmptyAsync(_forced);
        }
        catch (OperationCanceledException)
        {
            // The remaining connections are aborted.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _clients.CloseAsync();
        await _app.StopAsync(_forced);
        await _app.DisposeAsync();
    }

    private static TlsHandshakeCallbackOptions Tls(
        ServerSettings settings, Func<EndPoint?, SslServerAuthenticationOptions> handshake,
        Action<string> warn, LoadShedder shedder) => new()
        {
            OnConnection = async context =>
            {
                var connection = context.Connection;
                using var either = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, connection.ConnectionClosed);
                await shedder.WaitForHandshakeAsync((connection.RemoteEndPoint as IPEndPoint)?.Address, either.Token);
                var options = handshake(connection.RemoteEndPoint);
                options.EnabledSslProtocols = settings.RequiresTls13 ? SslProtocols.Tls13 : TlsVersions.Available;
                options.ApplicationProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];
                if (SharedTlsContext.Lease(options, warn) is { } lease)
                    connection.Features.GetRequiredFeature<IConnectionCompleteFeature>().OnCompleted(Release, lease);
                return options;
            },
        };

    private static Action<string> WarnThrough(ListenOptions listen)
    {
        var log = listen.ApplicationServices.GetRequiredService<ILogger<ServerListeners>>();
        return warning => log.LogWarning("{Warning}", warning);
    }

    private static Task Release(object lease)
    {
        ((IDisposable)lease).Dispose();
        return Task.CompletedTask;
    }

    /// <summary>Request limits for all ports.</summary>
    internal static void Limit(KestrelServerOptions kestrel)
    {
        var limits = kestrel.Limits;

        // A backstop above the API's per-route body limits, which have their own error text.
        limits.MaxRequestBodySize = 4 * 1024 * 1024;
        limits.MaxRequestLineSize = 8 * 1024;
        limits.MaxRequestHeadersTotalSize = 32 * 1024;
        limits.RequestHeadersTimeout = HeadersTimeout;
        limits.Http2.MaxStreamsPerConnection = 1000;

        // A request that waits for memory leaves its window unread, and must not use up that of the others on its connection.
        limits.Http2.InitialStreamWindowSize = MemoryBudgets.ReadAheadBytes;
        limits.Http2.InitialConnectionWindowSize = limits.Http2.MaxStreamsPerConnection * MemoryBudgets.ReadAheadBytes;
        limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30);
        limits.Http2.KeepAlivePingTimeout = TimeSpan.FromSeconds(20);
    }
}
