using System.Net.Security;
using System.Security.Authentication;
using Konsul.Mesh.Model.Text;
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
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Terminates TLS for ingress connections where configured, then handles them like outbound connections.</summary>
internal sealed class IngressHandler(OutboundHandler outbound, IdentityState identity, ProxyEngineOptions options, TimeProvider time)
    : IConnectionHandler, IDisposable
{
    private readonly HandshakeLimiter _handshakes = new(options, time);
    private readonly TlsBackpressure _backpressure = new(options.Buffers, time);

    public bool QueuesItsRequest(ListenerModel model, SocketStream client) => outbound.QueuesItsRequest(model, client);

    public async Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
    {
        // TCP_USER_TIMEOUT would also reset a client that pauses reading.
        SocketTuning.DetectVanishedPeer(client, ackTimeout: TimeSpan.Zero);
        if (listener.Model is not { Ingress: { Tls: not null } ingress } model)
        {
            await outbound.HandleAsync(listener, client, pending);
            return;
        }

        if (options.Buffers.IsLimited)
        {
            // A client that sends nothing reserves nothing.
            using var timeout = new CancellationTokenSource(options.HandshakeTimeout, time);
            _ = await client.ReadAsync(Memory<byte>.Empty, timeout.Token);
            await _backpressure.BeginHandshakeAsync(pending.WhenDisposed());
        }

        await using var tls = await HandshakeAsync(ingress, model.IsHttp, client);
        var protocol = !model.IsHttp ? DetectedProtocol.Unknown
            : tls.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2 ? DetectedProtocol.Http2 : DetectedProtocol.Http1;
        await LoopAffinity.Enter(client);
        await outbound.ServeAsync(listener, client, tls, protocol, pending);
    }

    public void Dispose()
    {
        _handshakes.Dispose();
        _backpressure.Dispose();
    }

    private async Task<SslStream> HandshakeAsync(IngressModel ingress, bool isHttp, SocketStream client)
    {
        using var limit = new CancellationTokenSource(options.HandshakeTimeout, time);
        using var place = await _handshakes.AcquireAsync(client, limit.Token);
        var own = identity.Current ?? throw new AuthenticationException("No workload certificate has been issued yet.");
        var tls = new TlsStream(client, client.Budget) { Throttle = options.Buffers.IsLimited ? _backpressure.ThrottleAsync : null };
        try
        {
            await tls.AuthenticateAsServerAsync(
                (_, hello, _, _) => ValueTask.FromResult(
                    ingress.Tls!.Options(own.Identity.Handshake, ingress.CertificateOf(HostSpelling.ToAscii(hello.ServerName)), isHttp)),
                null,
                limit.Token);
            return tls;
        }
        catch
        {
            await tls.DisposeAsync();
            throw;
        }
    }
}
