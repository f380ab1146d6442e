using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Connections;
using Konsul.Mesh.Proxy.Core.Gateway;
using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Tcp;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Connections of peers: handshake, identity, verdict, then to the HTTP engine or byte by byte to the app.</summary>
internal sealed class InboundHandler : IConnectionHandler, IDisposable
{
    private static readonly List<SslApplicationProtocol> TcpAlone = [TlsRules.KonsulTcp];
    private readonly List<SslApplicationProtocol> _tcpProtocols = [.. TcpAlone];
    private readonly List<SslApplicationProtocol> _httpProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];
    private readonly EngineContext _engine;
    private readonly HttpEngine _http;
    private readonly AppPool _app;
    private readonly OutboundHandler _outbound;
    private readonly IOutsideIdentities? _identities;
    private readonly HandshakePlaces _handshakes;
    private readonly PlainPeers _plain;
    private readonly ConcurrentDictionary<(SpiffeId Peer, string Service), TrafficRecorders> _traffic = new();
    private long _lastId;

    /// <param name="engine">Shared parts.</param>
    /// <param name="http">For HTTP.</param>
    /// <param name="app">Connections to the local app.</param>
    /// <param name="outbound">Connections to services outside of the mesh.</param>
    /// <param name="identities">Set on a terminating gateway.</param>
    public InboundHandler(EngineContext engine, HttpEngine http, AppPool app, OutboundHandler outbound, IOutsideIdentities? identities)
    {
        (_outbound, _identities) = (outbound, identities);
        _engine = engine;
        _http = http;
        _app = app;
        _plain = new PlainPeers(engine, app, outbound);
        _handshakes = new HandshakePlaces(engine.Options, engine.Time);
        if (engine.Options.UseKmux)
        {
            // The first one of these that a peer knows is taken.
            _httpProtocols.Insert(0, TlsRules.Kmux);
            _tcpProtocols.Insert(0, TlsRules.KmuxTcp);
        }
    }

    public async Task HandleAsync(ListenerState listener, NetworkStream client, Arrivals.Arrival arrival)
    {
        SocketTuning.DetectVanishedPeer(client.Socket, _engine.Options.PeerAckTimeout);
        if (PlainPeers.Admits(listener.Model.Inbound, client.Socket))
        {
            arrival.Dispose();
            await _plain.RelayAsync(listener.Model.Service, listener.Model.Inbound!, client).ConfigureAwait(false);
            return;
        }

        var (tls, judge, outside) = await HandshakeAsync(listener, client).ConfigureAwait(false);
        await using var owned = tls.ConfigureAwait(false);
        var own = _engine.Identity.Current?.Identity.Id;
        var isTcpLink = tls.NegotiatedApplicationProtocol == TlsRules.KmuxTcp;
        var isTcp = isTcpLink || tls.NegotiatedApplicationProtocol == TlsRules.KonsulTcp;
        var isHttp2 = tls.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2;
        var id = string.Create(CultureInfo.InvariantCulture, $"in-{Interlocked.Increment(ref _lastId)}");
        using var link = tls.NegotiatedApplicationProtocol == TlsRules.Kmux ? new PeerLinkServer(_engine, _http, _app, client.Socket, tls, id) : null;
        using var tcpLink = isTcpLink ? new TcpLinkServer(_http, listener, tls, _engine.Time) : null;
        var connection = link is null && !isTcpLink ? new StreamConnection(client, tls, id, isHttp2, _engine.Time) : null;
        OnLoop.Stay(client);
        var peer = judge.Id!;
        var state = new ConnectionState(listener, client.Socket.RemoteEndPoint, !isTcp, connection is not null ? connection.Abort : link is not null ? link.Dispose : tcpLink!.Dispose, _engine)
        {
            IsLink = link is not null,
            Arrival = arrival,
            Peer = peer,
            Outside = outside,
            PeerLeaf = judge.Leaf,
            PeerOthers = judge.Others,
            PeerExpiry = judge.Leaf!.NotAfter.ToUniversalTime(),
            VerifiedAgainst = judge.Bundle,
            Traffic = TrafficOf(peer, outside?.Model.Config.Service ?? listener.Model.Service, listener.Model),
            ClientCertificateHeader = $"By={own};URI={peer}",
        };
        _engine.Gatekeeper.Admit(state);
        try
        {
            if (isTcp)
            {
                arrival.Dispose();
                await (tcpLink is null || state.Denied ? ServeTcpAsync(state, tls) : tcpLink.ServeAsync(s => ServeTcpAsync(state, s))).ConfigureAwait(false);
                return;
            }

            Count(state);
            if (link is not null)
            {
                await link.ServeAsync(state).ConfigureAwait(false);
            }
            else
            {
                await _http.ServeAsync(connection!, state, isHttp2).ConfigureAwait(false);
            }
        }
        finally
        {
            _engine.Gatekeeper.Leave(state);
        }
    }

    public void Dispose() => _handshakes.Dispose();

    private async Task<(SslStream Tls, PeerJudge Judge, ClusterState? Outside)> HandshakeAsync(ListenerState listener, NetworkStream client)
    {
        using var limit = new CancellationTokenSource(_engine.Options.HandshakeTimeout, _engine.Time);
        using var place = await _handshakes.EnterAsync(client, limit.Token).ConfigureAwait(false);
        var credentials = _engine.Identity.Current ?? throw new AuthenticationException("There is no certificate yet.");
        var judge = new PeerJudge(credentials.Bundle, SvidUsage.Client, null, _engine.Time);
        ClusterState? outside = null;
        var tls = new TlsStream(client);
        try
        {
            if (listener.Model.Outside is { } services)
            {
                await tls.AuthenticateAsServerAsync(
                    async (_, hello, _, cancellation) =>
                    {
                        outside = services.Find(hello.ServerName) ?? throw new AuthenticationException($"This gateway does not stand for \"{hello.ServerName}\".");
                        var service = outside.Model.Config;
                        var identity = await _identities!.OfAsync(service.Service, cancellation).ConfigureAwait(false);
                        return TlsRules.Server(credentials with { Identity = identity }, Protocols(service.Protocol, isCounted: false), judge.Validate);
                    },
                    null,
                    limit.Token).ConfigureAwait(false);
            }
            else
            {
                var rules = TlsRules.Server(credentials, Protocols(listener.Model.Protocol, listener.Model.Inbound?.MaxConnections > 0), judge.Validate);
                await tls.AuthenticateAsServerAsync(rules, limit.Token).ConfigureAwait(false);
            }

            return judge.Id is not null && tls.NegotiatedApplicationProtocol != default
                ? (tls, judge, outside)
                : throw new AuthenticationException("The peer named no protocol.");
        }
        catch (Exception e)
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            if (limit.IsCancellationRequested)
            {
                _engine.Metrics.Bounds.Handshakes.Increment();
            }

            if (_engine.Log.IsEnabled(LogLevel.Debug))
            {
                _engine.Log.LogDebug("Inbound handshake refused: {Reason}", judge.Refusal.Length > 0 ? judge.Refusal : e.Message);
            }

            throw;
        }
    }

    private Task ServeTcpAsync(ConnectionState state, Stream connection)
    {
        Count(state);
        return state.Outside is not { } outside ? RelayAsync(state, connection)

            // A denial closes the connection, also one that comes later.
            : state.Denied ? Task.CompletedTask
            : _outbound.RelayAsync(outside, connection, state.Remote, state);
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
            if (!await _engine.Limits.AdmitAsync(state).ConfigureAwait(false))
            {
                return;
            }

            flag = ResponseFlag.UF;
            var app = await _app.ConnectAsync(inbound.LocalAddress, inbound.LocalPort, default).ConfigureAwait(false);
            await using var owned = app.ConfigureAwait(false);
            flag = ResponseFlag.None;
            await TcpRelay.BetweenAsync(connection, app, traffic, default, _engine.Limits.PaceOf(state)).ConfigureAwait(false);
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

        RequestJudge.Count(_engine.Metrics.Authorization, state, decision, decision.Allowed);
    }

    /// <summary>Bounded by the services of the mesh: only proven ids come here.</summary>
    private TrafficRecorders TrafficOf(SpiffeId peer, string service, ListenerModel model) => _traffic.GetOrAdd((peer, service), key => new TrafficRecorders(
        _engine.Metrics,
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

    /// <param name="protocol">Of the service.</param>
    /// <param name="isCounted">Whether connections beyond some are refused: then each must be one, since who is refused by its handshake goes elsewhere.</param>
    private List<SslApplicationProtocol> Protocols(ServiceProtocol protocol, bool isCounted) =>
    [
        .. protocol == ServiceProtocol.Tcp ? [] : _httpProtocols,
        .. protocol is not (ServiceProtocol.Tcp or ServiceProtocol.Auto) ? [] : isCounted ? TcpAlone : _tcpProtocols,
    ];
}
