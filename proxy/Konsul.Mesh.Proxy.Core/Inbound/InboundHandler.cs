using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Handles connections from peers: mTLS handshake, authorization, then HTTP or TCP to the local app.</summary>
internal sealed class InboundHandler(
    InboundTls handshakes, ConnectionAuthorizer authorizer, RateLimiter rateLimiter, IdentityState identity,
    KestrelHost http, Func<ConnectionState, FastPathUpstream> createLane, AppPool app, TcpProxy tcp, PermissiveInbound permissive,
    ProxyEngineOptions options, MeshMetrics metrics, TimeProvider time) : IConnectionHandler
{
    private readonly ConcurrentDictionary<(SpiffeId Peer, string Service), TrafficRecorders> _traffic = new();
    private long _lastId;

    public async Task HandleAsync(ListenerState listener, NetworkStream client, PendingConnections.Entry pending)
    {
        SocketTuning.DetectVanishedPeer(client.Socket, options.PeerAckTimeout);
        if (PermissiveInbound.Admits(listener.Model.Inbound, client.Socket))
        {
            pending.Dispose();
            await permissive.RelayAsync(listener.Model.Service, listener.Model.Inbound!, client).ConfigureAwait(false);
            return;
        }

        var (tls, validator, outside) = await handshakes.HandshakeAsync(listener, client).ConfigureAwait(false);
        await using var owned = tls.ConfigureAwait(false);
        var own = identity.Current?.Identity.Id;
        var isTcpLink = tls.NegotiatedApplicationProtocol == TlsRules.KmuxTcp;
        var isTcp = isTcpLink || tls.NegotiatedApplicationProtocol == TlsRules.KonsulTcp;
        var isHttp2 = tls.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2;
        var id = string.Create(CultureInfo.InvariantCulture, $"in-{Interlocked.Increment(ref _lastId)}");
        using var link = tls.NegotiatedApplicationProtocol == TlsRules.Kmux
            ? new MuxHttpServer(http, client.Socket, tls, id, options.MaxStreamsPerConnection, time)
            : null;
        using var tcpLink = isTcpLink ? new MuxTcpServer(http, listener, tls, time) : null;
        var connection = link is null && !isTcpLink ? new StreamConnection(client, tls, id, isHttp2, time) : null;
        LoopAffinity.Stay(client);
        var peer = validator.Id!;
        Action abort = connection is not null ? connection.Abort : link is not null ? link.Dispose : tcpLink!.Dispose;
        var state = new ConnectionState(listener, client.Socket.RemoteEndPoint, !isTcp, abort)
        {
            IsLink = link is not null,
            Pending = pending,
            Peer = peer,
            ExternalService = outside,
            PeerLeaf = validator.Leaf,
            PeerIntermediates = validator.Intermediates,
            PeerExpiry = validator.Leaf!.NotAfter.ToUniversalTime(),
            VerifiedAgainst = validator.Bundle,
            Traffic = TrafficOf(peer, outside?.Model.Config.Service ?? listener.Model.Service, listener.Model),
            ClientCertificateHeader = $"By={own};URI={peer}",
        };
        authorizer.Register(state);
        try
        {
            if (isTcp)
            {
                pending.Dispose();
                await (tcpLink is null || state.Denied ? ServeTcpAsync(state, tls) : tcpLink.ServeAsync(s => ServeTcpAsync(state, s))).ConfigureAwait(false);
                return;
            }

            Count(state);
            if (link is not null)
            {
                await link.ServeAsync(state, createLane(state)).ConfigureAwait(false);
            }
            else
            {
                await http.ServeAsync(connection!, state, isHttp2).ConfigureAwait(false);
            }
        }
        finally
        {
            authorizer.Unregister(state);
        }
    }

    private Task ServeTcpAsync(ConnectionState state, Stream connection)
    {
        Count(state);
        return state.ExternalService is not { } outside ? RelayAsync(state, connection)

            // A denial closes the connection, also one that comes later.
            : state.Denied ? Task.CompletedTask
            : tcp.RelayAsync(outside, connection, state.Remote, state);
    }

    private async Task RelayAsync(ConnectionState state, Stream connection)
    {
        var traffic = state.Traffic!.Tcp;
        traffic.Opened();
        var flag = ResponseFlag.None;
        try
        {
            if (state.Denied || state.Listener.Model.Inbound is not { } inbound)
            {
                flag = state.Denied ? ResponseFlag.INT : ResponseFlag.NR;
                return;
            }

            flag = ResponseFlag.RL;
            if (!await rateLimiter.AdmitAsync(state).ConfigureAwait(false))
            {
                return;
            }

            flag = ResponseFlag.UF;
            var local = await app.ConnectAsync(inbound.LocalAddress, inbound.LocalPort, default).ConfigureAwait(false);
            await using var owned = local.ConfigureAwait(false);
            flag = ResponseFlag.None;
            await TcpRelay.BetweenAsync(connection, local, traffic, default, rateLimiter.PaceOf(state)).ConfigureAwait(false);
            flag = state.Denied ? ResponseFlag.INT : ResponseFlag.None;
        }
        finally
        {
            traffic.Closed(flag);
        }
    }

    private void Count(ConnectionState state)
    {
        var decision = state.Decision!;
        if (decision.Permissions is not null && state.IsHttp)
        {
            // Its requests are judged and counted one by one.
            return;
        }

        RequestAuthorizer.Count(metrics.Authorization, state, decision, decision.Allowed);
    }

    /// <summary>Bounded by the services of the mesh: only proven ids come here.</summary>
    private TrafficRecorders TrafficOf(SpiffeId peer, string service, ListenerModel model) => _traffic.GetOrAdd((peer, service), key => new TrafficRecorders(
        metrics,
        new TrafficLabels
        {
            Reporter = Reporter.Destination,
            SourceService = key.Peer.Service ?? "",
            SourceNamespace = key.Peer.Namespace ?? Konsul.Mesh.Model.Names.DefaultNamespace,
            SourcePrincipal = key.Peer.ToString(),
            DestinationService = key.Service,
            Protocol = "",
        },
        model.Protocol));
}
