using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Capture;
using Konsul.Mesh.Proxy.Core.Connections;
using Konsul.Mesh.Proxy.Core.FastLane;
using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Tcp;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Mux;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Connections of the local app: to the HTTP engine, or byte by byte to an endpoint.</summary>
internal sealed class OutboundHandler(EngineContext engine, HttpEngine http, PeerLane lane) : IConnectionHandler
{
    private readonly OpenRelays _relays = new();
    private readonly Passthrough _passthrough = new(engine);
    private long _lastId;

    public int OpenTcp => _relays.Count;

    public bool BeginsOnLoop => true;

    public async Task HandleAsync(ListenerState listener, NetworkStream client, Arrivals.Arrival arrival)
    {
        var model = listener.Model;
        var destination = model.Capture is null ? null : OriginalDestination.Of(client.Socket);
        var cluster = destination is null ? model.Cluster : model.Capture!.Find(destination);
        if (destination is not null && cluster is null)
        {
            arrival.Dispose();
            await OnLoop.Spread(client);
            await LetThroughAsync(model.Capture!, client, destination).ConfigureAwait(false);
            return;
        }

        var declared = destination is null ? model.Protocol : ServiceProtocol.Auto;
        var protocol = await ProtocolOfAsync(declared, cluster, OnLoop.Stay(client)).ConfigureAwait(false);
        if (protocol != DetectedProtocol.Http1)
        {
            await OnLoop.Spread(client);
        }

        await ServeAsync(listener, client, client, protocol, cluster, destination, arrival).ConfigureAwait(false);
    }

    /// <param name="listener">Where it was accepted.</param>
    /// <param name="client">The connection.</param>
    /// <param name="stream">The plain or decrypted view of it.</param>
    /// <param name="protocol">What the client speaks.</param>
    /// <param name="arrival">Over when it is known what the client wants.</param>
    public Task ServeAsync(ListenerState listener, NetworkStream client, Stream stream, DetectedProtocol protocol, Arrivals.Arrival arrival) =>
        ServeAsync(listener, client, stream, protocol, listener.Model.Cluster, destination: null, arrival);

    public void AbortTcp() => _relays.AbortAll();

    /// <summary>Counts a connection among those that a drain waits for, and in the end cuts.</summary>
    public OpenRelays.Entry Track(NetworkStream client) => _relays.Enter(client);

    private async Task ServeAsync(
        ListenerState listener, NetworkStream client, Stream stream, DetectedProtocol protocol, ClusterState? cluster, IPEndPoint? destination, Arrivals.Arrival arrival)
    {
        switch (protocol)
        {
            case DetectedProtocol.Http1:
                await ServeHttpAsync(listener, client, stream, isHttp2: false, destination, arrival).ConfigureAwait(false);
                break;
            case DetectedProtocol.Http2:
                await ServeHttpAsync(listener, client, stream, isHttp2: true, destination, arrival).ConfigureAwait(false);
                break;
            default:
                arrival.Dispose();
                if (cluster is not null)
                {
                    using var entry = _relays.Enter(client);

                    // Callers from outside are held to the gateway's limits, the app beside us to none.
                    var from = client.Socket.RemoteEndPoint;
                    var caller = listener.Model.Ingress is null ? null
                        : new ConnectionState(listener, from, isHttp: false, () => OpenRelays.Cut(client), engine) { Arrival = arrival };
                    await RelayAsync(cluster.Routes?.Connection() ?? cluster, stream, from, caller).ConfigureAwait(false);
                }

                break;
        }
    }

    private async Task LetThroughAsync(CaptureModel capture, NetworkStream client, IPEndPoint destination)
    {
        if (capture.MeshOnly)
        {
            engine.Log.LogDebug("{Destination} is no service of the mesh; the connection is refused.", destination);
            Passthrough.Refuse(client.Socket);
            return;
        }

        using var entry = _relays.Enter(client);
        await _passthrough.RelayAsync(client, destination).ConfigureAwait(false);
    }

    private async ValueTask<DetectedProtocol> ProtocolOfAsync(ServiceProtocol declared, ClusterState? cluster, NetworkStream client)
    {
        switch (declared == ServiceProtocol.Auto && cluster is not null ? cluster.Model.Config.Protocol : declared)
        {
            case ServiceProtocol.Tcp:
                return DetectedProtocol.Unknown;
            case ServiceProtocol.Auto:
                return await ProtocolDetector.DetectAsync(client, engine.Options.DetectionTimeout, engine.Timers).ConfigureAwait(false);
            default:
                // Whatever is not HTTP/2 goes to the HTTP/1.1 parser: it answers garbage with 400.
                var found = await ProtocolDetector.DetectAsync(client, engine.Options.ClientKeepAlive, engine.Timers).ConfigureAwait(false);
                return found == DetectedProtocol.Http2 ? found : DetectedProtocol.Http1;
        }
    }

    private Task ServeHttpAsync(ListenerState listener, NetworkStream client, Stream stream, bool isHttp2, IPEndPoint? destination, Arrivals.Arrival arrival)
    {
        var id = string.Create(CultureInfo.InvariantCulture, $"out-{Interlocked.Increment(ref _lastId)}");
        var isFromOutside = listener.Model.Ingress is not null;
        var guarded = isHttp2 && isFromOutside ? new GuardedInput(stream, new FrameGuard(engine.Options, engine.Time), engine.Metrics.Bounds.Floods) : null;
        var connection = new StreamConnection(client, stream, id, isHttp2, engine.Time, guarded);
        var state = new ConnectionState(listener, connection.RemoteEndPoint, isHttp: true, connection.Abort, engine)
        {
            Arrival = arrival,
            Destination = destination,
            ServerName = (stream as SslStream)?.TargetHostName,
        };
        return http.ServeAsync(connection, state, isHttp2, isFromOutside || !listener.Model.Exposed.IsEmpty ? null : lane);
    }

    /// <summary>Byte by byte, until both directions ended.</summary>
    /// <param name="cluster">Who answers.</param>
    /// <param name="client">The connection.</param>
    /// <param name="from">Its other end.</param>
    /// <param name="caller">Who is to be held to rate limits; null for nobody.</param>
    /// <param name="read">What was read of it already.</param>
    public async Task RelayAsync(ClusterState cluster, Stream client, EndPoint? from, ConnectionState? caller = null, ReadOnlyMemory<byte> read = default)
    {
        var traffic = cluster.Traffic.Tcp;
        traffic.Opened();
        var flag = ResponseFlag.RL;
        try
        {
            if (caller is not null && !await engine.Limits.AdmitAsync(caller).ConfigureAwait(false))
            {
                return;
            }

            flag = ResponseFlag.UF;
            if (!cluster.Circuit.TryConnection())
            {
                flag = ResponseFlag.UO;
                return;
            }

            try
            {
                flag = await RelayAsync(cluster, client, from, traffic, caller is null ? null : engine.Limits.PaceOf(caller), read).ConfigureAwait(false);
            }
            finally
            {
                cluster.Circuit.EndConnection();
            }
        }
        finally
        {
            traffic.Closed(flag);
        }
    }

    private async Task<ResponseFlag> RelayAsync(
        ClusterState cluster, Stream client, EndPoint? from, TcpRecorder traffic, Func<int, CancellationToken, ValueTask>? pace, ReadOnlyMemory<byte> read)
    {
        var (endpoint, upstream, noEndpoint) = await DialAsync(cluster, from).ConfigureAwait(false);
        if (endpoint is null || upstream is null)
        {
            return noEndpoint;
        }

        await using var owned = upstream.ConfigureAwait(false);
        var active = endpoint.Cluster.Upstream.Active;
        active.Add(1);
        try
        {
            if (!read.IsEmpty)
            {
                await upstream.WriteAsync(read).ConfigureAwait(false);
                traffic.Received.Add(read.Length);
            }

            endpoint.Volume.Ended(await TcpRelay.BetweenAsync(client, upstream, traffic, default, pace).ConfigureAwait(false));
            return ResponseFlag.None;
        }
        finally
        {
            active.Add(-1);
            endpoint.Load.End();
        }
    }

    private static async ValueTask<Stream> ConnectAsync(EndpointState endpoint, PeerCredentials credentials)
    {
        // Who lets go of links ends them after their last stream.
        var link = endpoint.Hold(credentials);
        try
        {
            return await link.ConnectTcpAsync(endpoint.Volume.IsLarge, default).ConfigureAwait(false);
        }
        finally
        {
            link.Release();
        }
    }

    /// <summary>Tries different endpoints until one takes the connection. Its load is begun for the caller.</summary>
    private async Task<(EndpointState? Endpoint, Stream? Stream, ResponseFlag Flag)> DialAsync(ClusterState cluster, EndPoint? client)
    {
        if (engine.Identity.Current is not { } credentials)
        {
            return (null, null, ResponseFlag.NI);
        }

        var hash = cluster.HashOf(client);
        var tried = new EndpointLoad?[engine.Options.MaxAttempts];
        var flag = ResponseFlag.UH;
        for (var attempt = 0; attempt < tried.Length; attempt++)
        {
            if (cluster.Pick(hash, tried.AsSpan(0, attempt)) is not { } endpoint)
            {
                break;
            }

            tried[attempt] = endpoint.Load;
            var start = engine.Time.GetTimestamp();
            endpoint.Load.Begin(start);
            try
            {
                var stream = await ConnectAsync(endpoint, credentials).ConfigureAwait(false);
                var now = engine.Time.GetTimestamp();
                if (stream is not MuxStream)
                {
                    // For TCP the time to connect is the only latency there is.
                    endpoint.Load.Answered(now - start, now);
                }

                endpoint.Cluster.Observe(endpoint, Outcome.Success, now);
                return (endpoint, stream, ResponseFlag.None);
            }
            catch (DialException e)
            {
                endpoint.Load.End();
                endpoint.Cluster.Observe(endpoint, Outcome.LocalFailure, engine.Time.GetTimestamp());
                flag = ResponseFlag.UF;
                engine.Log.LogDebug("{Cluster}: {Reason}", cluster.Model.Config.Name, e.Message);
            }
        }

        return (null, null, flag);
    }
}
