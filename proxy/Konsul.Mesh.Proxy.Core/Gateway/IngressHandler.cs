using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Proxy.Core.Connections;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Proxy.Core.Gateway;

/// <summary>Connections from outside: TLS where the port has it, then as the connections of an app.</summary>
internal sealed class IngressHandler(EngineContext engine, OutboundHandler outbound) : IConnectionHandler, IDisposable
{
    private readonly HandshakePlaces _places = new(engine.Options, engine.Time);

    public async Task HandleAsync(ListenerState listener, NetworkStream client, Arrivals.Arrival arrival)
    {
        SocketTuning.DetectVanishedPeer(client.Socket, engine.Options.PeerAckTimeout);
        if (listener.Model is not { Ingress: { Tls: not null } ingress } model)
        {
            await outbound.HandleAsync(listener, client, arrival).ConfigureAwait(false);
            return;
        }

        var tls = await HandshakeAsync(ingress, model.IsHttp, client).ConfigureAwait(false);
        await using var owned = tls.ConfigureAwait(false);
        var protocol = !model.IsHttp ? DetectedProtocol.Unknown
            : tls.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2 ? DetectedProtocol.Http2 : DetectedProtocol.Http1;
        await outbound.ServeAsync(listener, client, tls, protocol, arrival).ConfigureAwait(false);
    }

    public void Dispose() => _places.Dispose();

    private async Task<SslStream> HandshakeAsync(IngressModel ingress, bool isHttp, NetworkStream client)
    {
        using var limit = new CancellationTokenSource(engine.Options.HandshakeTimeout, engine.Time);
        using var place = await _places.EnterAsync(client, limit.Token).ConfigureAwait(false);
        var own = engine.Identity.Current ?? throw new AuthenticationException("There is no certificate yet.");
        var tls = new TlsStream(client);
        try
        {
            await tls.AuthenticateAsServerAsync(
                (_, hello, _, _) => ValueTask.FromResult(ingress.Tls!.Options(own.Identity.Handshake, ingress.CertificateOf(hello.ServerName), isHttp)),
                null,
                limit.Token).ConfigureAwait(false);
            return tls;
        }
        catch
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
