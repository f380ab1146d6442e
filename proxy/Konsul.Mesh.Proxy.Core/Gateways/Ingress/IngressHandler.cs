using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Ingress;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>
/// Accepts the connections from outside the mesh. It reads a load balancer's header and terminates TLS where that is configured. Then it
/// hands a connection to the router of TLS and TCP listeners, or handles it like an outbound one.
/// </summary>
internal sealed class IngressHandler(
    OutboundHandler outbound, ConnectionRouter router, TrustedBalancers balancers, RefusedClientLog refusals, IdentityState identity,
    ProxyEngineOptions options, TimeProvider time)
    : IConnectionHandler, IDisposable
{
    private readonly HandshakeLimiter _handshakes = new(options, time);

    public bool IsRelayed(SocketStream connection) => balancers.Include(connection);

    public Task ReadClientAsync(SocketStream connection) => balancers.ReadClientAsync(connection);

    public async Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
    {
        // TCP_USER_TIMEOUT would also reset a client that pauses reading.
        SocketTuning.DetectVanishedPeer(client, ackTimeout: TimeSpan.Zero);
        var model = listener.Model;
        if (model.Ingress is { HasRelays: true } withRelays)
        {
            var (service, serverName) = await router.FindAsync(withRelays, client);
            if (service is not { Listener.IsHttp: true })
            {
                await RelayAsync(listener, withRelays, service, client, pending, serverName);
                return;
            }
        }
        else if (!model.IsHttp && model.Ingress?.Find(authority: null) is { } only && ConnectionRouter.Denies(only, client))
        {
            router.Refuse(listener, only, client, serverName: "");
            return;
        }

        if (model.Ingress is not { Tls: not null } ingress)
        {
            await outbound.HandleAsync(listener, client, pending);
            return;
        }

        await using var tls = await HandshakeAsync(ingress, model.IsHttp, client);
        var protocol = !model.IsHttp ? DetectedProtocol.Unknown
            : tls.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2 ? DetectedProtocol.Http2 : DetectedProtocol.Http1;
        await LoopAffinity.Enter(client);
        await outbound.ServeAsync(listener, client, tls, protocol, pending);
    }

    public void Dispose() => _handshakes.Dispose();

    private async Task RelayAsync(
        ListenerState listener, IngressModel port, IngressService? service, SocketStream client, PendingConnections.Entry pending,
        string serverName)
    {
        if (ConnectionRouter.Pick(service, client) is not { } cluster)
        {
            router.Refuse(listener, service, client, serverName);
        }
        else if (service!.Listener!.Certificates.Length == 0)
        {
            await LoopAffinity.Enter(client);
            await router.RelayAsync(listener, client, client, cluster, pending, serverName, service.Listener.RoutesByServerName);
        }
        else
        {
            await using var tls = await HandshakeAsync(port, isHttp: false, client);
            await LoopAffinity.Enter(client);
            await router.RelayAsync(listener, client, tls, cluster, pending, serverName, isEncrypted: false);
        }
    }

    private async Task<SslStream> HandshakeAsync(IngressModel ingress, bool isHttp, SocketStream client)
    {
        var choosesByKey = ingress.Listeners.Any(listener => listener.HasEcdsaAndRsa);
        var offer = choosesByKey ? await CipherOffer.PeekAsync(client, options.HandshakeTimeout, options.TransportTime) : null;
        using var limit = new CancellationTokenSource(options.HandshakeTimeout, options.TransportTime);
        IngressTlsStream? tls = null;
        try
        {
            var network = client.ClientEndPoint is IPEndPoint remote ? ClientNetwork.Of(remote.Address) : null;
            await _handshakes.RunAsync(client, network, AuthenticateAsync, limit.Token);
            return tls!;
        }
        catch when (tls is not null)
        {
            await tls.DisposeAsync();
            throw;
        }

        Task AuthenticateAsync()
        {
            var own = identity.Current ?? throw new AuthenticationException("No workload certificate has been issued yet.");
            tls = new IngressTlsStream(client);
            return tls.AuthenticateAsServerAsync((_, hello, _, _) => ValueTask.FromResult(OptionsFor(hello, own)), null, limit.Token);
        }

        SslServerAuthenticationOptions OptionsFor(SslClientHelloInfo hello, PeerCredentials own)
        {
            var serverName = HostSpelling.ToAscii(hello.ServerName);
            var certificate = ingress.CertificateOf(serverName, offer is null ? null : leaf => offer.Accepts(leaf, ingress.Tls!.Versions));
            var server = ingress.Tls!.Options(own.Identity.Handshake, certificate, isHttp);
            if (ingress.GatewayVerifiesClients)
            {
                var validation = ingress.ClientsOf(ingress.Hosts.Find(HostName.Of(serverName)));
                validation?.Configure(server, verified => tls!.Client = verified, reason => refusals.Write(client, reason));
            }

            return server;
        }
    }
}
