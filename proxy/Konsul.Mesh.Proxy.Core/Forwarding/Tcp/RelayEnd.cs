using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>One of the two connections of a relay: writes, FIN and RST, whether it is a socket, TLS, a kmux stream or an upgrade.</summary>
internal sealed class RelayEnd(Stream stream)
{
    private static readonly TimeSpan FirstPoll = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LastPoll = TimeSpan.FromMilliseconds(64);

    private readonly Stream _carrier = CarrierOf(stream);
    private Task? _flushed;
    private volatile Exception? _writeError;
    private volatile bool _isWriting;

    public SocketStream? Connection => SocketOf(_carrier);

    public bool CanHalfClose => _carrier is SslStream or MuxStream or SocketStream;

    /// <summary>Whether this end can be half-closed, and <see cref="Reset"/> fails its pending reads and writes.</summary>
    public bool IsCanceledByReset => _carrier is MuxStream or LoopStream;

    public bool IsDraining => _carrier is MuxStream { IsServerLeaving: true };

    public bool HasWriteFailed => _writeError is not null;

    public static bool IsConnectionError(Exception e) =>
        e is IOException or SocketException or ObjectDisposedException or OperationCanceledException;

    public void StayOnLoop() => (Connection as LoopStream)?.StaysOnLoop = true;

    /// <summary>Takes over reading, for the direction towards <paramref name="destination"/>.</summary>
    public IRelayReader CreateReader(RelayEnd destination, bool isClient, bool maySplice, BufferBudget budget)
    {
        return stream is UpgradedStream { Connection: var upgraded }
            ? new HandoverRelayReader(upgraded, () => ReaderOf(upgraded.InputStream))
            : ReaderOf(stream);

        IRelayReader ReaderOf(Stream input)
        {
            var peekable = input as PeekableStream;
            if ((peekable is { HasEnded: false } ? peekable.Inner : input) is not LoopStream socket)
            {
                return new StreamRelayReader(input, budget);
            }

            var peeked = peekable?.Peeked.ToArray() ?? [];
            peekable?.Skip(peeked.Length);
            return new SocketRelayReader(socket, destination._carrier as LoopStream, isClient, maySplice, peeked);
        }
    }

    /// <summary>Writes the current chunk of <paramref name="source"/>.</summary>
    public async PooledTask<bool> TryWriteAsync(IRelayReader source, CancellationToken cancellation)
    {
        _isWriting = true;
        try
        {
            // Bypass Kestrel, which discards the peer's input after a failed write.
            await FlushAsync(cancellation);
            await source.WriteToAsync(_carrier, cancellation);
            return true;
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            _writeError = e;
            return false;
        }
        finally
        {
            _isWriting = false;
        }
    }

    /// <summary>Sends FIN, or its equivalent. A failure counts as a failed write.</summary>
    public async Task ShutdownAsync(CancellationToken cancellation)
    {
        _isWriting = true;
        try
        {
            await FlushAsync(cancellation);
            (_carrier as MuxStream)?.End();
            (_carrier as SocketStream)?.ShutdownSend();
            await ((_carrier as SslStream)?.ShutdownAsync() ?? Task.CompletedTask);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            _writeError = e;
        }
        finally
        {
            _isWriting = false;
        }
    }

    /// <summary>
    /// Called at the end of the input. The kernel reports a reset only once: if a write gets the error, reads see an ordinary end. A write
    /// that fails with EPIPE means that the peer did send FIN.
    /// </summary>
    public async ValueTask<bool> WasResetAsync()
    {
        while (_isWriting && Connection is { } connection && TcpInfo.Of(connection).IsClosed)
        {
            // A write to a closed connection is about to fail.
            await Task.Yield();
        }

        return _writeError?.InnerException is SocketException { SocketErrorCode: not SocketError.Shutdown };
    }

    /// <summary>Waits until the peer has acknowledged everything, because a reset discards the send queue.</summary>
    public async Task DrainAsync(Action progressed, CancellationToken cancellation)
    {
        try
        {
            await FlushAsync(cancellation);
            var (last, pause) = (long.MaxValue, FirstPoll);
            while (Connection is { } connection && TcpInfo.Of(connection) is { IsClosed: false, Backlog: > 0 and var backlog })
            {
                if (backlog < last)
                {
                    progressed();
                }

                await Task.Delay(pause, TimeProvider.System, cancellation);
                (last, pause) = (backlog, pause < LastPoll ? pause * 2 : pause);
            }
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            // Nothing more can be delivered.
        }
    }

    public void Reset()
    {
        (_carrier as MuxStream)?.Reset();
        Connection?.Reset();
    }

    /// <summary>A backend's own TLS may run inside the mesh's.</summary>
    private static SocketStream? SocketOf(Stream stream) => stream is TlsStream tls ? SocketOf(tls.Transport) : stream as SocketStream;

    private static Stream CarrierOf(Stream stream) => stream switch
    {
        UpgradedStream upgraded => CarrierOf(upgraded.Connection.Stream),
        PeekableStream peekable => CarrierOf(peekable.Inner),
        _ => stream,
    };

    /// <summary>Kestrel writes nothing after the relay has begun, so one wait for its output is enough.</summary>
    private Task FlushAsync(CancellationToken cancellation) =>
        _flushed ??= stream is UpgradedStream ? stream.FlushAsync(cancellation) : Task.CompletedTask;
}
