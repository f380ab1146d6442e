using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.Raft.Host.Peers.Network;
using Konsul.Mesh.Raft.Host.Peers.Streams;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Transport;

/// <summary>Inbound connections. Bad input can only close its own connection.</summary>
public sealed partial class PeerTransport
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan EvictionPause = TimeSpan.FromMilliseconds(1);
    private readonly TaskCompletionSource _served = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Active connections, plus one for the accept loop.</summary>
    private int _serving = 1;
    private int _handshakeThreads;

    /// <summary>Connections not yet authenticated.</summary>
    internal int Handshakes => _gate.Count;

    private void Accept()
    {
        var stopping = _stopping.Token;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                StartServing(DedicatedThread.Wait(_listener.AcceptAsync(stopping)), stopping);
            }
            catch (IOException e) when (!stopping.IsCancellationRequested)
            {
                // Out of file descriptors or threads, most likely: the next try would fail as fast.
                _parts.Logger.LogError("Failed to accept a Raft connection: {Reason}", e.Message);
                stopping.WaitHandle.WaitOne(AcceptPause);
            }
            catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
            {
                break;
            }
        }

        Leave();
    }

    /// <summary>Each handshake has a thread. One that was evicted ends a moment later, and new connections wait for that.</summary>
    private void StartServing(IPeerConnection connection, CancellationToken stopping)
    {
        while (Volatile.Read(ref _handshakeThreads) >= 2 * _options.MaxHandshakes && !stopping.IsCancellationRequested)
        {
            stopping.WaitHandle.WaitOne(EvictionPause);
        }

        Interlocked.Increment(ref _serving);
        Interlocked.Increment(ref _handshakeThreads);
        try
        {
            DedicatedThread.Start("konsul-raft-tls", () =>
            {
                _ = ServeAsync(connection, stopping);
                Interlocked.Decrement(ref _handshakeThreads);
            });
        }
        catch (OutOfMemoryException e)
        {
            connection.Dispose();
            Interlocked.Decrement(ref _handshakeThreads);
            Leave();
            throw new IOException("Cannot start a thread for the handshake.", e);
        }
    }

    private async Task ServeAsync(IPeerConnection connection, CancellationToken stopping)
    {
        try
        {
            using var session = await AuthenticateAsync(connection, stopping);
            if (session is not null && _inbound.TryAdd(session))
            {
                await UseAsync(session, stopping);
            }
        }
        catch (Exception e)
        {
            // This task is not awaited, so log internal errors here. Only this connection is affected.
            _parts.Logger.LogError(e, "Raft connection from {Remote} failed unexpectedly", connection.RemoteEndPoint);
        }
        finally
        {
            connection.Dispose();
            Leave();
        }
    }

    /// <returns>Null if authentication failed, in which case the connection is closed.</returns>
    private async Task<PeerSession?> AuthenticateAsync(IPeerConnection connection, CancellationToken stopping)
    {
        using var deadline = new Deadline(_options.HandshakeTimeout, _parts.Time, stopping);
        using var place = _gate.Enter(connection.RemoteEndPoint.Address, deadline);
        try
        {
            return await _handshake.AcceptAsync(connection, deadline.Token);
        }
        catch (PeerRefusedException e)
        {
            _parts.Metrics.Refused(e.Refusal);

            // Self-connections are normal: the join list includes this server.
            var level = e.Refusal != PeerRefusal.Self && MayLog(e.Refusal) ? LogLevel.Warning : LogLevel.Debug;
            _parts.Logger.Log(level, "Raft handshake with {Remote} was rejected: {Reason}", connection.RemoteEndPoint, e.Message);
        }
        catch (PeerProtocolException e)
        {
            _parts.Metrics.Faulted(e.Fault);
            _parts.Logger.LogDebug("Rejected a Raft connection from {Remote}: {Reason}", connection.RemoteEndPoint, e.Message);
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            _parts.Logger.LogDebug("Raft handshake with {Remote} failed: {Reason}", connection.RemoteEndPoint, e.Message);
        }

        return null;
    }

    private async Task UseAsync(PeerSession session, CancellationToken stopping)
    {
        var peer = session.Peer;
        if (_links.TryGetValue(peer.NodeId, out var link))
        {
            link.ReconnectNow();
        }

        _parts.Metrics.Opened(peer.Class);
        try
        {
            await RunAsync(session, stopping);
        }
        catch (PeerProtocolException e) when (e.Fault != PeerFault.CutOff)
        {
            _parts.Metrics.Faulted(e.Fault);
            var level = MayLog(e.Fault) ? LogLevel.Error : LogLevel.Debug;
            _parts.Logger.Log(level,
                "Closed the {Stream} stream from server {Node:x16} after a protocol error ({Fault}): {Reason}",
                peer.Class, peer.NodeId, e.Fault, e.Message);
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            _parts.Logger.LogDebug("The {Stream} stream from server {Node:x16} closed: {Reason}", peer.Class, peer.NodeId, e.Message);
        }
        finally
        {
            _parts.Metrics.Closed(peer.Class);
            _inbound.Remove(session);
        }

        if (peer.Class == StreamClass.Control && !session.EndedOnPurpose && !stopping.IsCancellationRequested)
        {
            _parts.Handler.OnConnectionLost(peer.NodeId);
        }
    }

    private async Task RunAsync(PeerSession session, CancellationToken stopping)
    {
        if (session.CarriesMessages)
        {
            await MessageReceiver.RunAsync(_context, session, stopping);
            return;
        }

        // Calls and snapshots leave the handshake's thread for the pool.
        await Task.Yield();
        await (session.Peer.Class == StreamClass.Call ? ServeCallsAsync(session, stopping) : _transfers.RunAsync(session, stopping));
    }

    private async Task ServeCallsAsync(PeerSession session, CancellationToken stopping)
    {
        using var server = new CallServer(_context, session);
        await server.RunAsync(stopping);
    }

    private void Leave()
    {
        if (Interlocked.Decrement(ref _serving) == 0)
        {
            _served.TrySetResult();
        }
    }

    /// <summary>Allows each kind of line once per interval, so that unauthenticated clients cannot flood the log.</summary>
    private bool MayLog(Enum kind) => _logThrottles.GetOrAdd(kind, _ => new(LogEvery, _parts.Time)).TryAcquire();
}
