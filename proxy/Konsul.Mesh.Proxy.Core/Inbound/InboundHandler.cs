using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Security;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Handles connections from peers: mTLS handshake, authorization, then HTTP or TCP to the local app.</summary>
internal sealed class InboundHandler(
    InboundTls handshakes, ConnectionAuthorizer authorizer, RateLimiter rateLimiter, IdentityState identity,
    KestrelHost http, InboundPipeline pipeline, AppPool app, TcpProxy tcp, PermissiveInbound permissive,
    RequestReporter reporter, ProxyEngineOptions options, MeshMetrics metrics, TimeProvider time, DestinationHosts hosts)
    : IConnectionHandler
{
    private readonly InboundTraffic _traffic = new(metrics);
    private readonly RenewalServer _renewals = new(identity, options, time);
    private readonly MuxLimits _linkLimits = options.Links.Limits with
    {
        MaxStreams = Math.Clamp(options.MaxStreamsPerConnection, MuxLimits.MinStreams, ushort.MaxValue),
        MaxCanceled = options.MaxCanceledRequests,
    };

    private long _lastId;

    public async Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
    {
        SocketTuning.DetectVanishedPeer(client, options.PeerAckTimeout);
        if (PermissiveInbound.DestinationOf(listener.Model.Inbound, client) is { } plaintext)
        {
            pending.Dispose();
            pending.HandshakeShare?.Dispose();
            await permissive.HandleAsync(listener, listener.Model.Inbound!, client, plaintext);
            return;
        }

        var (tls, validator, outside, sni) = await handshakes.HandshakeAsync(listener, client);
        await using var owned = tls;
        pending.HandshakeShare?.Dispose();
        var alpn = TlsRules.ProtocolOf(tls);
        if (alpn == TlsRules.Renewal)
        {
            pending.Dispose();
            await _renewals.ServeAsync(tls);
            return;
        }

        var peer = new Peer(listener, client, pending, new PeerSession(validator, tls.GetConnectionId()), outside, sni)
        {
            ExpectsReply = TlsRules.HasConnectReply(tls),
        };
        LoopAffinity.Stay(client);
        _renewals.Add(peer.Session);
        try
        {
            var serving = alpn == TlsRules.Kmux ? ServeHttpLinkAsync(peer, tls)
                : alpn == TlsRules.KmuxTcp ? ServeTcpLinkAsync(peer, tls)
                : alpn == TlsRules.HealthCheck ? ServeHealthCheckAsync(peer, tls)
                : ServeWithinShareAsync(peer, tls);
            await serving;
        }
        finally
        {
            _renewals.Remove(peer.Session);
        }
    }

    private async Task ServeHealthCheckAsync(Peer peer, Stream tls)
    {
        var state = StateOf(peer, isHttp: peer.Protocol != ServiceProtocol.Tcp, () => OpenTcpConnections.Abort(peer.Client));
        using var registration = authorizer.Register(state, peer.Session);
        peer.Pending.Dispose();
        await HealthCheckServer.ServeAsync(state, tls, app, tcp);
    }

    private async Task ServeHttpLinkAsync(Peer peer, Stream tls)
    {
        ConnectionState? state = null;
        var links = options.Links with { Limits = _linkLimits };
        using var link = new MuxHttpServer(http, peer.Client, tls, NextId(), links, time, s => Renew(state!, s));
        state = StateOf(peer, isHttp: true, link.Dispose, isLink: true);
        using var registration = authorizer.Register(state, peer.Session);
        Count(state);
        await link.ServeAsync(state, pipeline);
    }

    private async Task ServeTcpLinkAsync(Peer peer, Stream tls)
    {
        ConnectionState? state = null;
        var links = options.Links with { Limits = _linkLimits with { MaxStreams = MuxLimits.MinStreams } };
        using var link = new MuxTcpServer(http, peer.Listener, tls, links, time, s => Renew(state!, s))
        {
            Client = peer.KeyFor(TlsRules.KmuxTcp),
        };
        state = StateOf(peer, isHttp: false, link.Dispose);
        using var registration = authorizer.Register(state, peer.Session);
        peer.Pending.Dispose();
        await (state.Denied ? ServeTcpAsync(peer, state, tls, sniffer: null) : link.ServeAsync(ServeStreamAsync));

        async Task ServeStreamAsync(Stream stream)
        {
            // The service may have declared its protocol since the link opened.
            if (peer.IsDeclaredHttp)
            {
                await ServeDeclaredHttpAsync(peer, stream);
                return;
            }

            var sniffer = peer.Protocol == ServiceProtocol.Tcp ? null : new HttpSniffer(stream, time);
            await ServeTcpAsync(peer, state, stream, sniffer);
            if (sniffer is { IsHttp: true })
            {
                await ServeHttpAsync(peer, stream, sniffer);
            }
        }
    }

    /// <summary>A caller that gets the failure reply tries another instance.</summary>
    private async Task ServeWithinShareAsync(Peer peer, SslStream tls)
    {
        using var share = peer.Listener.ConnectionMemory.TryAddPeer(
            peer.KeyFor(TlsRules.ProtocolOf(tls)), ConnectionShares.TlsCost, peer.Client.Reset);
        await (share is null
            ? ConnectReply.SendAsync(peer.ExpectsReply ? tls : null, ConnectReply.Failed).AsTask()
            : ServeConnectionAsync(peer, tls));
    }

    /// <summary>
    /// ALPN does not say what such a connection carries: Envoy offers none, Consul's built-in proxy offers h2 for raw bytes, and what a
    /// sidecar took for TCP may turn into HTTP, whose identity header must not reach the app. The service's protocol and the bytes decide.
    /// </summary>
    private async Task ServeConnectionAsync(Peer peer, SslStream tls)
    {
        var (alpn, protocol) = (TlsRules.ProtocolOf(tls), peer.Protocol);
        if (protocol != ServiceProtocol.Tcp && alpn == SslApplicationProtocol.Http11)
        {
            await ServeHttpAsync(peer, tls, sniffer: null);
            return;
        }

        if (peer.IsDeclaredHttp)
        {
            await ServeDeclaredHttpAsync(peer, tls);
            return;
        }

        var sniffer = protocol == ServiceProtocol.Tcp ? null : new HttpSniffer(tls, time);
        if (protocol == ServiceProtocol.Auto && alpn != TlsRules.KonsulTcp)
        {
            await sniffer!.ReadAsync(options.DetectionTimeout);
        }

        if (sniffer is not { IsHttp: true })
        {
            var state = StateOf(peer, isHttp: false, () => OpenTcpConnections.Abort(peer.Client));
            using var registration = authorizer.Register(state, peer.Session);
            peer.Pending.Dispose();
            await ServeTcpAsync(peer, state, tls, sniffer);
        }

        if (sniffer is { IsHttp: true })
        {
            await ServeHttpAsync(peer, tls, sniffer);
        }
    }

    /// <summary>The service's protocol holds whatever the caller declares, so no caller can avoid the rules for requests.</summary>
    private async Task ServeDeclaredHttpAsync(Peer peer, Stream stream)
    {
        if (!peer.ExpectsReply || await ConfirmAsync(peer, stream))
        {
            await ServeHttpAsync(peer, stream, new HttpSniffer(stream, time));
        }
    }

    /// <summary>
    /// Sends the <see cref="ConnectReply"/> for a connection that carries requests. Its caller cannot retry those, so it must learn now
    /// that the app is down. A denied caller learns nothing, and gets 403 for each request.
    /// </summary>
    private async Task<bool> ConfirmAsync(Peer peer, Stream stream)
    {
        var state = StateOf(peer, isHttp: true, () => OpenTcpConnections.Abort(peer.Client));
        using var registration = authorizer.Register(state, peer.Session);
        await ConnectReply.SendAsync(stream, ConnectReply.Pending);
        var isConfirmed = state.Denied || await HealthCheckServer.IsReachableAsync(state, app, tcp);
        await ConnectReply.SendAsync(stream, isConfirmed ? ConnectReply.Connected : ConnectReply.Failed);
        return isConfirmed;
    }

    /// <summary>Serves HTTP/1.1 unless <paramref name="sniffer"/> finds the HTTP/2 preface.</summary>
    private async Task ServeHttpAsync(Peer peer, Stream stream, HttpSniffer? sniffer)
    {
        var isHttp2 = sniffer is not null && await sniffer.IsHttp2Async(options.ClientKeepAlive);
        var connection = stream is MuxStream muxed
            ? new StreamConnection(muxed, peer.Client, NextId(), time, isHttp2, sniffer?.Input)
            : new StreamConnection(peer.Client, stream, NextId(), isHttp2, time, sniffer?.Input);
        var state = StateOf(peer, isHttp: true, connection.Abort);

        // Only our proxies can renew the certificate of an open connection. One that began with an old certificate gains nothing.
        if (isHttp2 && stream is not MuxStream && !peer.Session.IsExpiring(time.GetUtcNow()))
        {
            state.RequestReconnect = () => state.Drain?.Invoke();
        }

        using var registration = authorizer.Register(state, peer.Session);
        Count(state);
        await http.ServeAsync(connection, state, isHttp2);
    }

    private Task ServeTcpAsync(Peer peer, ConnectionState state, Stream connection, HttpSniffer? sniffer)
    {
        Count(state);
        var replyTo = peer.ExpectsReply ? connection : null;
        ClusterState? outside = state.Denied ? null : state.ExternalService;
        if (outside?.Model.Config.Destination is { } destination)
        {
            var host = peer.Sni ?? destination.OnlyHost;
            outside = hosts.Find(outside, host);
            state.DestinationHost ??= outside;
            if (!ExternalHost.IsAddress(host))
            {
                sniffer ??= new HttpSniffer(connection, time) { IsOpaque = true };
                sniffer.AllowedHosts = destination;
            }
        }

        return outside is not null
            ? tcp.RelayAsync(state.Listener, outside, connection, state.Remote, state, sniffer: sniffer, replyTo: replyTo)
            : RelayAsync(state, connection, sniffer, replyTo);
    }

    private async Task RelayAsync(ConnectionState state, Stream connection, HttpSniffer? sniffer, Stream? replyTo)
    {
        var traffic = new TcpSession(reporter, state.Traffic!, state.Listener, state.Remote) { Connection = state };
        try
        {
            if (state.Denied || state.App is not { } inbound)
            {
                traffic.Flag = state.Denied ? ResponseFlag.INT : ResponseFlag.NR;
                await ConnectReply.SendAsync(state.Denied ? null : replyTo, ConnectReply.Failed);
                return;
            }

            traffic.Flag = ResponseFlag.RL;
            var admission = rateLimiter.AdmitAsync(state);
            await ConnectReply.SendAsync(admission.IsCompleted ? null : replyTo, ConnectReply.Pending);
            if (!await admission)
            {
                return;
            }

            traffic.Flag = ResponseFlag.UF;
            await using var local = await app.ConnectAsync(inbound.LocalAddress, inbound.LocalPort, isHttp: false, default);
            traffic.Flag = ResponseFlag.None;
            await ConnectReply.SendAsync(replyTo, ConnectReply.Connected);
            var pace = rateLimiter.PaceOf(state);
            var relay = sniffer?.RelayAsync(local, options.Buffers, traffic, pace)
                ?? TcpRelay.BetweenAsync(connection, local, options.Buffers, traffic, default, pace);
            await relay;
        }
        catch (DialException)
        {
            await ConnectReply.SendAsync(replyTo, ConnectReply.Failed);
            throw;
        }
        finally
        {
            traffic.End(isHttp: sniffer is { IsHttp: true });
        }
    }

    /// <summary>Each renewal costs a chain validation, so a link may make no more of them than a connection may cancel requests.</summary>
    private void Renew(ConnectionState link, MuxStream stream)
    {
        if (link.Cancellations.TryTake())
        {
            _ = Task.Run(() => _renewals.ServeAsync(stream));
        }
        else
        {
            stream.Refuse();
        }
    }

    private string NextId() => string.Create(CultureInfo.InvariantCulture, $"in-{Interlocked.Increment(ref _lastId)}");

    private ConnectionState StateOf(Peer peer, bool isHttp, Action abort, bool isLink = false)
    {
        var (model, id) = (peer.Listener.Model, peer.Session.Peer);
        return new ConnectionState(peer.Listener, peer.Client.RemoteEndPoint, isHttp, abort)
        {
            IsLink = isLink,
            Pending = peer.Pending,
            Peer = id,
            ServerName = peer.Sni,
            ExternalService = peer.ExternalService,
            Traffic = _traffic.Of(id, peer.ExternalService?.Model.Config.Service ?? model.Service, model.AppFor(peer.Sni)),
            ClientCertificateHeader = $"By={identity.Current?.Identity.Id};URI={id}",
        };
    }

    private void Count(ConnectionState state)
    {
        var decision = state.Decision!;
        if (decision.Permissions is not null && state.IsHttp)
        {
            // Its requests are authorized and counted individually.
            return;
        }

        RequestAuthorizer.Count(metrics.Authorization, state, decision, decision.Allowed);
    }

    /// <summary>An authenticated connection, before it is known what it carries.</summary>
    private sealed record Peer(
        ListenerState Listener, SocketStream Client, PendingConnections.Entry Pending, PeerSession Session, RoutedCluster? ExternalService,
        string? Sni)
    {
        /// <summary>Whether it waits for a <see cref="ConnectReply"/> on each TCP connection.</summary>
        public bool ExpectsReply { get; init; }

        public ServiceProtocol Protocol =>
            ExternalService?.Model.Config.Protocol ?? Listener.Model.AppFor(Sni)?.Protocol ?? Listener.Model.Protocol;

        public bool IsDeclaredHttp => Protocol is not (ServiceProtocol.Tcp or ServiceProtocol.Auto);

        /// <summary>A peer's idle TCP connections do not count against its connections for requests.</summary>
        public ClientKey KeyFor(SslApplicationProtocol alpn) => ClientKey.Of(Client) with { Peer = Session.Peer, Protocol = alpn };
    }
}
