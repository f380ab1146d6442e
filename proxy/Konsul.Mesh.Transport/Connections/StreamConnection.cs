using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// Adapts an accepted, decrypted connection to Kestrel. There is no intermediate pipe or scheduler, except to coalesce multiplexed output.
/// Processing stays on the connection's event loop.
/// </summary>
public sealed class StreamConnection : ConnectionContext, IDuplexPipe, IMemoryPoolFeature, IThreadPoolWorkItem
{
    /// <summary>How long a client has to read the end of its last response.</summary>
    private static readonly TimeSpan LastResponseTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Null for a kmux stream.</summary>
    private readonly SocketStream? _socket;

    /// <summary>The socket that supplies the connection's addresses.</summary>
    private readonly SocketStream _carrier;
    private readonly Stream _stream;
    private readonly TimeProvider _time;
    private readonly PrefetchPipeReader _input;
    private readonly GatheringPipeWriter? _gathering;
    private readonly CancellationTokenSource _closed = new();
    private WriteBehindPipeWriter? _output;
    private int _ended;
    private int _aborted;
    private volatile bool _isRelaying;

    /// <param name="socket">The connection itself; owned.</param>
    /// <param name="stream">The plaintext or decrypted stream; owned.</param>
    /// <param name="id">For Kestrel's logs.</param>
    /// <param name="shared">Whether many streams write to it at the same time (HTTP/2).</param>
    /// <param name="input">Inspects <paramref name="stream"/>. It is read in its place, and also written if it is shared.</param>
    public StreamConnection(SocketStream socket, Stream stream, string id, bool shared, TimeProvider time, Stream? input = null)
        : this(socket, socket, stream, id, shared, time, input)
    {
    }

    /// <summary>Presents a kmux stream to Kestrel as a connection.</summary>
    /// <param name="stream">Owned.</param>
    /// <param name="link">The socket of the link; not owned.</param>
    /// <param name="id">For Kestrel's logs.</param>
    /// <param name="shared">Whether many streams write to it at the same time (HTTP/2).</param>
    /// <param name="input">Inspects <paramref name="stream"/>. It is read in its place, and also written if it is shared.</param>
    public StreamConnection(MuxStream stream, SocketStream link, string id, TimeProvider time, bool shared = false, Stream? input = null)
        : this(null, link, stream, id, shared, time, input)
    {
    }

    private StreamConnection(
        SocketStream? socket, SocketStream carrier, Stream stream, string id, bool shared, TimeProvider time, Stream? input)
    {
        _time = time;
        _socket = socket;
        _stream = stream;
        ConnectionId = id;
        ConnectionClosed = _closed.Token;
        socket?.WasShed = SignalClosed;
        _carrier = carrier;
        RemoteEndPoint = DualStack.Unmap(carrier.ClientEndPoint);
        var onLoop = socket as LoopStream;
        if (onLoop is not null)
        {
            onLoop.StaysOnLoop = true;
        }

        var waitsWithoutBlock = socket is LoopStream or MemorySocket or null;
        _input = new PrefetchPipeReader(input ?? stream, waitsWithoutBlock, Pool, OnInputEnded)
        {
            Movable = shared || input is not null ? null : onLoop,
            HalfClose = shared ? null : new HalfClose(time),
        };
        _gathering = shared ? new GatheringPipeWriter(input ?? stream, onLoop?.Loop, Pool) : null;
        Transport = this;
    }

    public override string ConnectionId { get; set; }

    /// <summary>Created lazily, like everything that only Kestrel needs: many connections never reach it.</summary>
    public override IFeatureCollection Features =>
        field ??= new FeatureCollection(8) { [typeof(IMemoryPoolFeature)] = this, [typeof(StreamConnection)] = this };

    public override IDictionary<object, object?> Items { get => field ??= new Dictionary<object, object?>(0); set; }

    public override IDuplexPipe Transport { get; set; }

    public override CancellationToken ConnectionClosed { get; set; }

    /// <summary>Whether a response is under way whose end the client may learn only from the close, as in HTTP/1.0.</summary>
    public bool IsUnframed { get; set; }

    public override EndPoint? LocalEndPoint { get => field ??= _carrier.LocalEndPoint; set; }

    public override EndPoint? RemoteEndPoint { get; set; }

    public PipeReader Input => _input;

    public PipeWriter Output => (PipeWriter?)_gathering ?? (_output ??= new WriteBehindPipeWriter(_stream, Pool, Abort));

    /// <summary>Whether Kestrel's last response is still being written to <see cref="Stream"/>, which rules out other writes.</summary>
    public bool IsWriting => _output is { IsSending: true };

    /// <summary>Completes when Kestrel's pending output has been written.</summary>
    public Task Written => _output?.Sent ?? Task.CompletedTask;

    public BlockPool Pool => _carrier.Budget.Pool;

    MemoryPool<byte> IMemoryPoolFeature.MemoryPool => Pool;

    /// <summary>The connection's current event loop; null if it has none.</summary>
    public EventLoop? Loop => (_socket as LoopStream)?.Loop ?? (_stream as MuxStream)?.Loop;

    public Stream Stream => _stream;

    /// <summary>Whether it is a kmux stream that has closed prematurely, even if its last bytes are still unread.</summary>
    public bool IsStreamReset => _stream is MuxStream { State.Fault: not null };

    /// <summary>What <see cref="Input"/> reads. Nothing else may read it before <see cref="TryDetachInput"/> has succeeded.</summary>
    public Stream InputStream => _input.Stream;

    /// <summary>Serves HTTP/1.1 requests in Kestrel's place when it can. Set before the connection is served.</summary>
    public IRequestInterceptor? Interceptor
    {
        get => _input.Interceptor;
        set => _input.Interceptor = value;
    }

    /// <summary>Marks the start of an HTTP/1.1 request. May be called again to change the grace period.</summary>
    /// <param name="grace">How long after the client's last byte a FIN counts as a half-close instead of a disconnect.</param>
    public void BeginRequest(TimeSpan grace)
    {
        if (_input.HalfClose?.BeginRequest(grace) is true)
        {
            OnEnded(null);
        }
    }

    /// <summary>From now on only the reader learns of a FIN or a reset, after the data that preceded it, and nothing is prefetched.</summary>
    public void BeginTunnel()
    {
        _isRelaying = true;
        _input.Interceptor = null;
        _input.StopPrefetching();
    }

    /// <summary>Frees <see cref="Output"/> once Kestrel has finished with an upgraded connection, unless it is still sending.</summary>
    public void ReleaseOutput()
    {
        if (!IsWriting)
        {
            _output = null;
        }
    }

    /// <summary>Both directions of the tunnel have ended.</summary>
    public void EndTunnel() => _isRelaying = false;

    /// <inheritdoc cref="PrefetchPipeReader.TryDetach"/>
    public bool TryDetachInput() => _input.TryDetach();

    public void EndRequest() => _input.HalfClose?.EndRequest();

    /// <summary>Cancels <see cref="ConnectionClosed"/> now, for a transport that learns of the end before the last read.</summary>
    public void SignalClosed() => OnEnded(null);

    public override void Abort(ConnectionAbortedException abortReason) => Abort();

    public override void Abort()
    {
        if (Interlocked.Exchange(ref _aborted, 1) == 0)
        {
            if (_isRelaying || IsUnframed)
            {
                // Nothing else would show the peer that the data was cut short.
                _socket?.Reset();
                (_stream as MuxStream)?.Reset();
            }

            // Otherwise close without linger 0, whose reset could discard a response that the peer is still reading.
            Close();
            OnEnded(null);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        try
        {
            if (_output is not null)
            {
                await _output.Sent.WaitAsync(LastResponseTimeout, _time);
                await _output.FlushAsync();
                await _output.Sent.WaitAsync(LastResponseTimeout, _time);
            }
            else if (_gathering is not null)
            {
                await _gathering.CompleteAsync();
                await _gathering.Written;
            }

            if (Volatile.Read(ref _aborted) == 0)
            {
                await CloseGracefullyAsync();
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or SocketException or InvalidOperationException or TimeoutException)
        {
            // The peer has disconnected, so nothing more can be sent.
        }
        finally
        {
            await _stream.DisposeAsync();
            Close();
            await _input.CompleteAsync();
            OnEnded(null);
            await base.DisposeAsync();
        }
    }

    /// <summary>Writes directly to the transport, between two of Kestrel's frames. Over HTTP/1.1, Kestrel must have no output.</summary>
    public async ValueTask InterjectAsync(ReadOnlyMemory<byte> bytes)
    {
        if (_gathering is not null)
        {
            _gathering.Interject(bytes);
            return;
        }

        await Output.WriteAsync(bytes);
    }

    /// <summary>Writes to <see cref="Stream"/> for the last time. A plain connection sends its FIN in the same segment.</summary>
    public ValueTask WriteLastAsync(ReadOnlyMemory<byte> bytes) =>
        _stream is LoopStream plain ? plain.WriteLastAsync(bytes) : _stream.WriteAsync(bytes);

    /// <summary>Signals that Kestrel has finished and fully read a request, so the next bytes start a new one.</summary>
    public void ExpectRequest() => _input.ExpectRequest();

    /// <summary>Completes a request that the interceptor served.</summary>
    /// <param name="count">The number of bytes to consume.</param>
    /// <param name="isLast">Whether the connection ends with this response.</param>
    public void CompleteIntercepted(long count, bool isLast) => _input.CompleteIntercepted(count, isLast);

    /// <summary>Stops the interceptor's wait for the rest of a request. Thread-safe.</summary>
    /// <returns>False while the interceptor is examining bytes; call again later.</returns>
    public bool TryStopGathering() => _input.TryStopGathering();

    /// <inheritdoc cref="PrefetchPipeReader.PeekIntercepted"/>
    public ReadOnlySequence<byte> PeekIntercepted() => _input.PeekIntercepted();

    /// <inheritdoc cref="PrefetchPipeReader.ConsumeIntercepted"/>
    public void ConsumeIntercepted(SequencePosition consumed, SequencePosition examined, long expected) =>
        _input.ConsumeIntercepted(consumed, examined, expected);

    /// <inheritdoc cref="PrefetchPipeReader.TakeIntercepted"/>
    public (IMemoryOwner<byte> Block, Memory<byte> Bytes)? TakeIntercepted(long expected) => _input.TakeIntercepted(expected);

    /// <inheritdoc cref="PrefetchPipeReader.WaitInterceptedAsync"/>
    public ValueTask<int> WaitInterceptedAsync() => _input.WaitInterceptedAsync();

    void IThreadPoolWorkItem.Execute() => _closed.Cancel();

    private async ValueTask CloseGracefullyAsync()
    {
        if (_stream is MuxStream stream)
        {
            stream.End(unprocessed: _input.HalfClose is { IsServing: false });
            return;
        }

        if (_stream is SslStream tls)
        {
            await tls.ShutdownAsync();
        }

        _socket!.ShutdownSend();
        if (_gathering is not null)
        {
            // After a reset, the peer would fail all its requests without learning from the GOAWAY which ones were unprocessed.
            await LingeringClose.WaitAsync(_input.DrainAsync(), _socket, _time);
        }
    }

    private void Close() => (_socket ?? _stream).Dispose();

    private void OnInputEnded(Exception? error)
    {
        if (_input.IsPrefetching)
        {
            OnEnded(error);
        }
    }

    private void OnEnded(Exception? error)
    {
        if (Interlocked.Exchange(ref _ended, 1) != 0)
        {
            return;
        }

        // The token runs Kestrel's callbacks, which must not run inside a receive.
        if (EventLoop.Current is { } loop)
        {
            loop.Post(this);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }
}
