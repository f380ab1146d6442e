using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// Opens mTLS connections to peers for both HTTP and TCP, and verifies the peer's identity. DNS is resolved for each connection.
/// </summary>
/// <param name="ackTimeout">How long a peer may leave bytes unacknowledged.</param>
/// <param name="time">Validates certificates.</param>
/// <param name="outside">For services that are not in the mesh; null where there are none.</param>
/// <param name="gateways">For endpoints behind mesh gateways; null where there are none.</param>
internal sealed class MeshDialer(
    SocketTransport sockets, TimeSpan ackTimeout, TimeProvider time, TlsOrigination? outside = null, GatewayMonitor? gateways = null)
{
    private readonly ConcurrentDictionary<PeerStream, bool> _open = new();
    private readonly ConcurrentDictionary<PeerStream, SocketStream> _toPeerings = new();

    public SocketTransport Sockets => sockets;

    /// <inheritdoc cref="ProxyEngineOptions.TransportTime"/>
    public TimeProvider TransportTime { get; init; } = TimeProvider.System;

    public HostNetwork Network { get; init; } = new();

    /// <summary>A peered mesh chooses its gateways' addresses, and could otherwise make the proxy call itself without end.</summary>
    public Func<IPEndPoint, bool> IsOwnListener { get; init; } = _ => false;

    public bool SharesTlsContexts { get; init; } = true;

    /// <summary>Logs that TLS contexts cannot be shared.</summary>
    public Action<string>? Warn { get; init; }

    public IEnumerable<(PeerTarget Target, SocketStream Socket)> PeeringConnections => _toPeerings.Select(c => (c.Key.Target, c.Value));

    /// <summary>The open connections to peers that negotiated an ALPN protocol.</summary>
    public IEnumerable<PeerStream> Connections => _open.Select(c => c.Key);

    /// <param name="preferred">A preferred ALPN protocol to offer as well; null for none.</param>
    /// <param name="sendsFirst">Whether the caller has data to write as soon as it is connected.</param>
    /// <exception cref="DialException">The endpoint is unreachable or has the wrong identity.</exception>
    public async Task<Stream> DialAsync(
        PeerTarget target, PeerCredentials credentials, SslApplicationProtocol protocol, SslApplicationProtocol? preferred,
        CancellationToken cancellation, bool sendsFirst = false)
    {
        if (target.IsTunneled)
        {
            return await TunnelAsync(target, credentials, protocol, cancellation);
        }

        if (target.Gateways.Length == 0)
        {
            return await ConnectAsync(target, credentials, protocol, preferred, sendsFirst, null, cancellation);
        }

        var started = TransportTime.GetTimestamp();
        var order = gateways!.InOrder(target.Gateways);
        for (var i = 0; ; i++)
        {
            var gateway = order[i];
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellation, gateway.BeginDial());
            try
            {
                var through = target with { Address = gateway.Address };
                return await ConnectAsync(through, credentials, protocol, preferred, sendsFirst, gateway, attempt.Token);
            }
            catch (Exception e) when (e is DialException or OperationCanceledException && !cancellation.IsCancellationRequested)
            {
                // An instance that is down fails through every gateway, and is not worth waiting for a silent one.
                if (i + 1 == order.Count || order[i + 1].IsDown || TransportTime.GetElapsedTime(started) >= target.ConnectTimeout)
                {
                    throw e as DialException ?? new DialException($"{gateway.Authority}: the mesh gateway does not respond.", e);
                }
            }
            finally
            {
                gateway.EndDial();
            }
        }
    }

    /// <summary>Opens a TCP connection through the app's sidecar, which applies its intentions, and runs the app's TLS inside it.</summary>
    private async Task<Stream> TunnelAsync(
        PeerTarget target, PeerCredentials credentials, SslApplicationProtocol protocol, CancellationToken cancellation)
    {
        var sidecar = target with { Outside = null, IsTunneled = false };
        var tunnel = await DialAsync(sidecar, credentials, TlsRules.KonsulTcp, preferred: null, cancellation);
        using var deadline = new Deadline(target.ConnectTimeout, TransportTime, cancellation);
        try
        {
            await ConnectReply.ReceiveAsync(tunnel, TransportTime, deadline.Token);
            return target.Outside!.UsesTls()
                ? await outside!.SecureAsync(tunnel, sockets.Budget, target, protocol, deadline.Token)
                : tunnel;
        }
        catch (Exception e) when (e is DialException or OperationCanceledException)
        {
            await tunnel.DisposeAsync();
            cancellation.ThrowIfCancellationRequested();
            throw e as DialException ?? new DialException(Explain(e, target, validator: null, timedOut: true), e);
        }
    }

    private async ValueTask<Stream> ConnectAsync(
        PeerTarget target, PeerCredentials credentials, SslApplicationProtocol protocol, SslApplicationProtocol? preferred, bool sendsFirst,
        GatewayState? gateway, CancellationToken cancellation)
    {
        var isPlaintext = target.Outside?.UsesTls() == false;
        var timers = isPlaintext ? TransportTime.OnCurrentLoop() : TransportTime;
        using var deadline = new Deadline(target.ConnectTimeout, timers, cancellation);
        SocketStream? plain = null;
        PeerStream? tls = null;
        PeerCertificateValidator? validator = null;
        try
        {
            var connecting = target.Outside is { IsRemoteOnly: true } ? ConnectRemoteAsync(target, deadline.Token)
                : sendsFirst && target.Address is IPEndPoint to && !sockets.ControlPorts.WouldTrust(to) && EventLoop.Current is { } loop
                ? LoopStream.ConnectAsync(loop, target.Address, sockets.Budget, deadline.Token, sendsFirst)
                : sockets.ConnectAsync(target.Address, deadline.Token);
            plain = await connecting;
            if (target.Peering.Length > 0 && plain.RemoteEndPoint is IPEndPoint remote && IsOwnListener(remote))
            {
                throw new DialException($"{target}: the address of the mesh gateway is this proxy's own.");
            }

            if (target.HandshakeTimeout is { } handshakeTimeout)
            {
                deadline.CancelAfter(handshakeTimeout);
            }

            gateway?.Track(plain);
            SocketTuning.Apply(plain);
            SocketTuning.DetectVanishedPeer(plain, ackTimeout);
            if (isPlaintext)
            {
                return LoopAffinity.Stay(plain);
            }

            if (EventLoop.Current is not null)
            {
                // Move to the thread pool: a handshake takes a millisecond or more of CPU.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }

            if (target.Outside is not null)
            {
                var secured = await outside!.SecureAsync(plain, plain.Budget, target, protocol, deadline.Token);
                LoopAffinity.Stay(plain);
                return secured;
            }

            var bundle = target.Peering.Length > 0 ? credentials.Peerings.BundleOf(target.Peering) : credentials.Bundle;
            validator = new PeerCertificateValidator(bundle, SvidUsage.Server, target.Accepted, time);
            tls = new PeerStream(plain, target, credentials.Identity, Forget);
            if (target.Peering.Length > 0)
            {
                _toPeerings[tls] = plain;
            }

            var rules = TlsRules.Client(credentials, target.Sni, Offer(protocol, preferred), validator.Validate);
            using var context = SharesTlsContexts ? SharedTlsContext.Lease(rules, Warn) : null;
            await tls.AuthenticateAsClientAsync(rules, deadline.Token);

            // Envoy and Consul's built-in proxy select no protocol for a TCP service.
            if (tls.NegotiatedApplicationProtocol != default)
            {
                (tls.Protocol, tls.Replies) = (TlsRules.ProtocolOf(tls), TlsRules.HasConnectReply(tls));
                tls.Id = tls.GetConnectionId();
                _open[tls] = true;
            }

            LoopAffinity.Stay(plain);
            return tls;
        }
        catch (Exception e)
        {
            if (tls is not null)
            {
                await tls.DisposeAsync();
            }

            plain?.Dispose();
            if (e is DialException)
            {
                throw;
            }

            if (e is OperationCanceledException && cancellation.IsCancellationRequested)
            {
                cancellation.ThrowIfCancellationRequested();
            }

            throw new DialException(Explain(e, target, validator, deadline.HasExpired), e)
            {
                Reason = target.Outside is null ? "" : deadline.HasExpired ? "connect timeout" : "connection failed",
            };
        }
    }

    /// <summary>A peer whose service is TCP would select h2 and relay its frames to any app. Offered TCP too, it selects that.</summary>
    private static List<SslApplicationProtocol> Offer(SslApplicationProtocol protocol, SslApplicationProtocol? preferred)
    {
        List<SslApplicationProtocol> offer = preferred is { } first ? [first, protocol] : [protocol];
        if (protocol == SslApplicationProtocol.Http2)
        {
            offer.Add(TlsRules.KonsulTcp);
        }

        return offer;
    }

    /// <summary>Connects to the very addresses that it has checked, so DNS rebinding gains nothing.</summary>
    private async ValueTask<SocketStream> ConnectRemoteAsync(PeerTarget target, CancellationToken cancellation)
    {
        const string Refusal = "the host is a loopback or link-local address";
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var resolved = target.Address is DnsEndPoint name
            ? await Network.ResolveAsync(name.Host, name.Port, cancellation)
            : [(IPEndPoint)target.Address];
        return Array.FindAll(resolved, endpoint => !Network.IsLocal(endpoint.Address)) is [_, ..] remote
            ? await HappyEyeballs.RaceAsync(
                remote, async (to, attempt) => await sockets.ConnectAsync(to, attempt), TransportTime, cancellation)
            : throw new DialException($"{target}: {Refusal}.") { Reason = Refusal };
    }

    private void Forget(PeerStream closed)
    {
        _open.TryRemove(closed, out _);
        _toPeerings.TryRemove(closed, out _);
    }

    private static string Explain(Exception e, PeerTarget target, PeerCertificateValidator? validator, bool timedOut) => e switch
    {
        _ when timedOut => $"{target}: connect timeout after {target.ConnectTimeout.TotalMilliseconds:0} ms.",
        SocketException socket => $"{target}: {socket.Message}.",
        AuthenticationException when validator is { Id: null, FailureReason.Length: > 0 } => $"{target}: {validator.FailureReason}",
        _ => $"{target}: {TlsFailure.ReasonOf(e)}",
    };

    internal bool HasJustLostGateway(PeerTarget target) => target.Gateways.Length > 0 && gateways!.WasJustReset(target.Gateways);
}
