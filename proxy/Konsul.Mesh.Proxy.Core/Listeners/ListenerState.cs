using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>
/// A listening socket and its accept loop. <see cref="Model"/> decides how connections are handled and may change at any time.
/// </summary>
internal sealed class ListenerState
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(50);
    private readonly Socket? _socket;
    private readonly TimeProvider _time;
    private readonly int _maxConnections;
    private readonly int _maxCanceledRequests;
    private readonly int _maxStreams;
    private readonly int _backlog;
    private readonly ILogger _log;
    private volatile ListenerModel _model;
    private volatile IConnectionHandler? _handler;
    private volatile ListenerState? _successor;
    private int _open;
    private long _accepted;
    private long _refused;
    private volatile bool _stopped;
    private volatile bool _isShared;
    private volatile Action? _endAccepting;
    private volatile ISocketAcceptor? _acceptor;
    private int _started;
    private readonly PendingConnections _arrivals;
    private readonly SocketTransport _sockets;
    private readonly BoundMetrics _bounds;
    private readonly MemoryLimiter _memory;
    private readonly BufferBudget _buffers;
    private readonly LinkLimiter _links;

    /// <summary>Takes a listening socket. Clients wait in its backlog until <see cref="Start"/>.</summary>
    /// <param name="socket">Null for a listener that gets all its connections from <see cref="TryAcceptInMemory"/>.</param>
    public ListenerState(
        Socket? socket, ListenerModel model, ProxyEngineOptions options, SocketTransport sockets,
        PendingConnections pending, MemoryLimiter memory, ConnectionMemory connections, BoundMetrics bounds, TimeProvider time, ILogger log)
    {
        _socket = socket;
        _maxConnections = options.MaxConnectionsPerListener;
        _maxCanceledRequests = options.MaxCanceledRequests;
        _maxStreams = options.MaxStreamsPerConnection;
        _backlog = options.ListenBacklog;
        _time = time;
        _arrivals = pending;
        _sockets = sockets;
        _bounds = bounds;
        _memory = memory;
        _buffers = options.Buffers;
        _links = options.Links.Links;
        ConnectionMemory = connections;
        _log = log;
        _model = model;
        Address = (IPEndPoint?)socket?.LocalEndPoint ?? new IPEndPoint(IPAddress.Loopback, 0);
        if (socket is not null)
        {
            SocketTuning.ApplyToListener(socket);
        }
    }

    public IPEndPoint Address { get; }

    public ConnectionMemory ConnectionMemory { get; }

    public ListenerModel Model
    {
        get => _successor?.Model ?? _model;
        set => _model = value;
    }

    /// <summary>Completes when no further connection will be accepted.</summary>
    public Task Accepting { get; private set; } = Task.CompletedTask;

    public int OpenConnections => Volatile.Read(ref _open);

    public long Accepted => Volatile.Read(ref _accepted);

    public long Refused => Volatile.Read(ref _refused);

    /// <summary>The limit on the requests that one client connection may cancel.</summary>
    public TokenBucket CreateCancellationLimit() => TokenBucket.ForFlood(_maxCanceledRequests, _time);

    /// <summary>The limit on those that it may cancel after that: the streams that were open, and as many on their way.</summary>
    public TokenBucket CreateLateCancellationLimit() => TokenBucket.ForFlood((int)Math.Min(int.MaxValue, 2L * _maxStreams), _time);

    /// <summary>Counts a connection that is closed for flooding.</summary>
    public void CountFlood() => _bounds.Floods.Inc();

    /// <summary>Starts accepting, or replaces the handler of later connections: a snapshot may give the address another purpose.</summary>
    public void Start(IConnectionHandler handler)
    {
        _handler = handler;
        if (Interlocked.Exchange(ref _started, 1) == 0)
        {
            Accepting = AcceptAsync();
        }
    }

    /// <summary>Serves a new connection from the app in this process.</summary>
    /// <returns>The app's end; null when the listener has stopped or is at its connection limit.</returns>
    public MemorySocket? TryAcceptInMemory(IConnectionHandler handler, object state)
    {
        if (_stopped || !TryEnter(hasBuffers: true))
        {
            return null;
        }

        var (client, appEnd) = MemorySocket.CreatePair(Address, Address, _buffers);
        client.State = state;
        var arrival = _arrivals.Add();

        // Leaves the caller's execution context behind, because the connection outlives its first request.
        ThreadPool.UnsafeQueueUserWorkItem(own => _ = ServeAsync(handler, own, arrival, hasInherited: true), client, preferLocal: false);
        return appEnd;
    }

    /// <summary>Serves a multiplexed link without counting it against the connection limit.</summary>
    public async Task ServeUncountedAsync(Func<Task> serve)
    {
        Leave();
        try
        {
            await serve();
        }
        finally
        {
            Interlocked.Increment(ref _open);
        }
    }

    /// <summary>Serves a stream of a multiplexed link, counting it as a connection.</summary>
    /// <returns>False when the connection or memory limit is reached.</returns>
    public async Task<bool> TryServeAsync(Func<Task> serve)
    {
        if (!TryEnter(hasBuffers: true))
        {
            return false;
        }

        try
        {
            await serve();
        }
        catch (Exception e)
        {
            LogFailure(e);
        }

        Leave();
        return true;
    }

    /// <summary>Shares the socket with another process, which keeps listening after <see cref="Stop"/>.</summary>
    public Socket Share()
    {
        _isShared = true;
        return _socket!;
    }

    /// <summary>Marks the socket as no longer shared.</summary>
    public void Unshare() => _isShared = false;

    /// <summary>Lets another socket of this process bind the same port, as a wildcard address and a specific one overlap.</summary>
    public void ReusePort(bool isOn) => TcpOptions.ReusePort(_socket!, isOn);

    /// <summary>Stops a listener that the configuration no longer has.</summary>
    /// <param name="successor">The same listener on another address, whose model then applies to the open connections.</param>
    public void Retire(ListenerState? successor)
    {
        Stop();
        _successor = successor;
        _model = ListenerModel.Removed;
    }

    /// <summary>No further connection is accepted; open ones go on.</summary>
    public void Stop()
    {
        if (_stopped)
        {
            return;
        }

        _stopped = true;
        if (_isShared && _endAccepting is { } end)
        {
            // Closing a socket during an accept sets it to reset its connections, which would affect the process that shares it. The accept
            // loop closes it instead.
            end();
            return;
        }

        _acceptor?.Dispose();
        _socket?.Dispose();
        _endAccepting?.Invoke();
    }

    private async Task AcceptAsync()
    {
        // Not disposed: Stop may cancel it after this loop has ended.
        var accepting = new CancellationTokenSource();
        using var acceptor = _acceptor = _sockets.AcceptFrom(_socket!);
        _endAccepting = accepting.Cancel;
        var descriptors = new DescriptorGuard();
        while (!_stopped)
        {
            SocketStream connection;
            try
            {
                connection = await acceptor.AcceptAsync(accepting.Token);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
            {
                if (_stopped)
                {
                    break;
                }

                // A client that went away before it was accepted, or no free descriptor: neither ends the listener.
                _log.LogWarning("Listener {Listener}: accept failed: {Reason}", _model.Name, e.Message);
                await Task.Delay(AcceptPause, _time);
                continue;
            }

            var number = Interlocked.Increment(ref _accepted);
            if (TryEnter(hasBuffers: !(Model.AcceptsPeers && _links.IsFull), descriptors.Admits(connection.Handle)))
            {
                // The first ones may have been in the backlog before the listener had its options.
                Admit(_handler!, connection, hasInherited: number > _backlog + 1L);
            }
            else
            {
                connection.Dispose();
            }

            await BackgroundTurn.ForConnection();
        }
    }

    private void Admit(IConnectionHandler handler, SocketStream client, bool hasInherited)
    {
        var arrival = _arrivals.Add();
        if (handler.BeginsOnLoop && EventLoop.Current is not null)
        {
            _ = ServeAsync(handler, client, arrival, hasInherited);
        }
        else
        {
            ServeOnThreadPool(handler, client, arrival, hasInherited);
        }
    }

    private void ServeOnThreadPool(IConnectionHandler handler, SocketStream client, PendingConnections.Entry arrival, bool hasInherited)
    {
        (client as LoopStream)?.Spread();
        ThreadPool.UnsafeQueueUserWorkItem(
            static work => _ = work.Listener.ServeAsync(work.Handler, work.Client, work.Arrival, work.HasInherited),
            (Listener: this, Handler: handler, Client: client, Arrival: arrival, HasInherited: hasInherited),
            preferLocal: false);
    }

    private async Detached ServeAsync(IConnectionHandler handler, SocketStream client, PendingConnections.Entry arrival, bool hasInherited)
    {
        try
        {
            if (hasInherited)
            {
                SocketTuning.ApplyUninherited(client, Address);
            }
            else
            {
                SocketTuning.Apply(client);
            }

            if (handler.IsRelayed(client))
            {
                await handler.ReadClientAsync(client);
            }

            if (ConnectionMemory.TryCharge(Model, client, arrival))
            {
                await handler.HandleAsync(this, client, arrival);
            }
            else
            {
                Interlocked.Increment(ref _refused);
                client.Reset();
            }
        }
        catch (Exception e)
        {
            LogFailure(e);
        }

        Close(client, arrival);
    }

    private void Close(SocketStream client, PendingConnections.Entry arrival)
    {
        arrival.Dispose();
        client.Dispose();
        arrival.ReleaseShares();
        Leave();
    }

    /// <summary>A failure affects only its own connection.</summary>
    private void LogFailure(Exception e)
    {
        if (e is IOException or SocketException or AuthenticationException or OperationCanceledException or ObjectDisposedException)
        {
            _log.LogDebug(e, "Listener {Listener}: connection closed: {Reason}", _model.Name, e.Message);
        }
        else
        {
            _log.LogError(e, "Listener {Listener}: unhandled connection error", _model.Name);
        }
    }

    /// <returns>False when the connection or memory limit is reached.</returns>
    private bool TryEnter(bool hasBuffers, bool hasDescriptor = true)
    {
        var hasPlace = Interlocked.Increment(ref _open) <= (Model.Inbound is { MaxConnections: > 0 and var most } ? most : _maxConnections)
            && hasDescriptor;
        if (hasPlace && hasBuffers && _memory.Admits())
        {
            return true;
        }

        Leave();
        Interlocked.Increment(ref _refused);
        (hasPlace ? _bounds.Memory : _bounds.Connections).Inc();
        return false;
    }

    private void Leave() => Interlocked.Decrement(ref _open);
}
