using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>The server side of the mTLS handshake with a peer: selects the certificate, negotiates ALPN and validates the peer.</summary>
/// <remarks>On a terminating gateway, <c>identities</c> supplies the certificate of the external service that SNI names.</remarks>
internal sealed class InboundTls(
    IdentityState identity, IExternalServiceIdentities? identities, ProxyEngineOptions options, BoundMetrics bounds, TimeProvider time,
    ILogger log)
    : IDisposable
{
    private static readonly TimeSpan UnknownNameTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly List<SslApplicationProtocol> TcpAlone = [TlsRules.KonsulTcp];
    private static readonly List<SslApplicationProtocol> StandardHttp = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];

    // In order of preference.
    private readonly List<SslApplicationProtocol> _tcpProtocols = options.UseKmux ? [TlsRules.KmuxTcp, .. TcpAlone] : TcpAlone;
    private readonly List<SslApplicationProtocol> _httpProtocols = options.UseKmux ? [TlsRules.Kmux, .. StandardHttp] : StandardHttp;
    private readonly Action<string> _warn = warning => log.LogWarning("{Warning}", warning);
    private readonly HandshakeLimiter _handshakes = new(options, time);

    public void Dispose() => _handshakes.Dispose();

    public async Task<(TlsStream Tls, PeerCertificateValidator Validator, RoutedCluster? ExternalService, string? Sni)> HandshakeAsync(
        ListenerState listener, SocketStream client)
    {
        using var limit = new HandshakeDeadline(options.HandshakeTimeout, options.TransportTime);
        PeerCertificateValidator? validator = null;
        TlsStream? tls = null;
        RoutedCluster? outside = null;
        string? sni = null;
        IDisposable? context = null;
        try
        {
            await _handshakes.RunAsync(client, (client.ClientEndPoint as IPEndPoint)?.Address, AuthenticateAsync, limit.Token);
            return validator!.Id is not null
                ? (tls!, validator, outside, sni)
                : throw new AuthenticationException(validator.FailureReason);
        }
        catch (Exception e) when (tls is not null)
        {
            await tls.DisposeAsync();
            if (limit.Token.IsCancellationRequested)
            {
                bounds.Handshakes.Inc();
            }

            if (log.IsEnabled(LogLevel.Debug))
            {
                var reason = validator!.FailureReason.Length > 0 ? validator.FailureReason : TlsFailure.ReasonOf(e);
                log.LogDebug("Inbound TLS handshake failed: {Reason}", reason);
            }

            throw;
        }
        finally
        {
            context?.Dispose();
        }

        Task AuthenticateAsync()
        {
            var credentials = identity.Current ?? throw new AuthenticationException("No workload certificate has been issued yet.");
            validator = new PeerCertificateValidator(credentials.Bundle, SvidUsage.Client, null, time) { Peerings = identity.Peerings };
            tls = new TlsStream(client, client.Budget);
            if (options.Links.MayPause)
            {
                // Not earlier: a client that waits for its turn has unread bytes too.
                limit.ExtendWhileUnread(client);
            }

            if (listener.Model.SniRoutes is { } services)
            {
                return tls.AuthenticateAsServerAsync(
                    async (_, hello, _, cancellation) =>
                    {
                        var name = HostSpelling.ToAscii(hello.ServerName ?? "");
                        if (DestinationSni.Split(name) is var (host, rest)
                            && services.Find(rest) is { Model.Config.Destination: not null } destination)
                        {
                            (outside, sni) = (destination, host);
                        }

                        outside ??= services.Find(name) ?? services.FindByHost(name)
                            ?? throw new AuthenticationException($"No linked service matches SNI \"{name}\".");
                        var service = outside.Model.Config;
                        var serviceIdentity = await identities!.GetAsync(service.Service, cancellation);
                        return Rules(credentials with { Identity = serviceIdentity }, service.Protocol, isCounted: false);
                    },
                    null,
                    limit.Token);
            }

            if (listener.Model.Ports is not null)
            {
                return tls.AuthenticateAsServerAsync(
                    async (_, hello, _, cancellation) =>
                    {
                        sni = HostSpelling.ToAscii(hello.ServerName ?? "");
                        var app = await FindAppAsync(listener, sni, cancellation);
                        return Rules(credentials, app.Protocol, app.MaxConnections > 0);
                    },
                    null,
                    limit.Token);
            }

            var rules = Rules(credentials, listener.Model.Protocol, listener.Model.Inbound?.MaxConnections > 0);
            return tls.AuthenticateAsServerAsync(rules, limit.Token);
        }

        SslServerAuthenticationOptions Rules(PeerCredentials own, ServiceProtocol protocol, bool isCounted)
        {
            var rules = TlsRules.Server(own, Protocols(protocol, isCounted), validator!.Validate);
            context = options.SharesTlsContexts ? SharedTlsContext.Lease(rules, _warn) : null;
            return rules;
        }
    }

    /// <summary>A caller may learn that a Service selects this pod a moment before its sidecar does.</summary>
    private async ValueTask<InboundListener> FindAppAsync(ListenerState listener, string sni, CancellationToken cancellation)
    {
        var started = time.GetTimestamp();
        while (listener.Model.Ports?.IsUnknown(sni) == true && time.GetElapsedTime(started) < UnknownNameTimeout)
        {
            await Task.Delay(UnknownNameTimeout / 25, time, cancellation);
        }

        return listener.Model.AppFor(sni) ?? throw new AuthenticationException($"No port of this pod matches SNI \"{sni}\".");
    }

    /// <summary>
    /// A caller may relay TCP to an HTTP service. That is not multiplexed, because L7 intentions would deny a link of TCP streams whole.
    /// </summary>
    /// <param name="isCounted">A connection limit applies: TCP is not multiplexed, so a rejected client can try another endpoint.</param>
    private List<SslApplicationProtocol> Protocols(ServiceProtocol protocol, bool isCounted) =>
    [
        TlsRules.HealthCheck,
        .. protocol == ServiceProtocol.Tcp ? [] : _httpProtocols,
        .. protocol is ServiceProtocol.Tcp or ServiceProtocol.Auto && !isCounted ? _tcpProtocols : TcpAlone,

        // Consul's built-in proxy offers h2 whatever it carries, and a handshake without a common protocol fails.
        .. protocol == ServiceProtocol.Tcp ? StandardHttp : [],
        TlsRules.Renewal,
    ];
}
