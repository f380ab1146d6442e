using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// An accepted, already decrypted connection in the form that Kestrel takes. Its bytes go straight between the stream and the HTTP engine:
/// no pipe, no scheduler between them, except where answers of many streams are gathered. On an event loop it stays there.
/// </summary>
public sealed class StreamConnection : ConnectionContext, IDuplexPipe, IMemoryPoolFeature, IThreadPoolWorkItem
{
    /// <summary>For a peer to read the last frames and close its side.</summary>
    private static readonly TimeSpan LingerTimeout = TimeSpan.FromSeconds(1);

    /// <summary>For a client to take the end of its last answer.</summary>
    private static readonly TimeSpan LastResponseTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Null where it is a stream of a link to a peer.</summary>
    private readonly SocketStream? _socket;

    /// <summary>The socket whose addresses it has.</summary>
    private readonly SocketStream _carrier;
    private readonly Stream _stream;
    private readonly TimeProvider _time;
    private readonly PrefetchPipeReader _input;
    private readonly GatheringPipeWriter? _gathering;
    private readonly CancellationTokenSource _closed = new();
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private WriteBehindPipeWriter? _output;
    private int _ended;
    private int _aborted;
    private volatile bool _isTunnel;

    /// <param name="socket">The connection itself; owned.</param>
    /// <param name="stream">The plain or decrypted view of it; owned.</param>
    /// <param name="id">For Kestrel's logs.</param>
    /// <param name="shared">Whether many streams write to it at the same time (HTTP/2).</param>
    /// <param name="time">The clock.</param>
    /// <param name="input">Read instead of <paramref name="stream"/> where what comes is judged first.</param>
    public StreamConnection(SocketStream socket, Stream stream, string id, bool shared, TimeProvider time, Stream? input = null)
        : this(socket, socket, stream, id, shared, time, input)
    {
    }

    /// <summary>A stream of a peer's link is a connection of its own to the HTTP engine.</summary>
    /// <param name="stream">Owned.</param>
    /// <param name="link">The socket of the link; not owned.</param>
    /// <param name="id">For Kestrel's logs.</param>
    /// <param name="time">The clock.</param>
    /// <param name="shared">Whether many streams write to it at the same time (HTTP/2).</param>
    /// <param name="input">Read instead of <paramref name="stream"/> where what comes is judged first.</param>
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
        _carrier = carrier;
        RemoteEndPoint = carrier.RemoteEndPoint;
        var onLoop = socket as LoopStream;
        if (onLoop is not null)
        {
            onLoop.StaysOnLoop = true;
        }

        var waitsWithoutBlock = onLoop is not null || socket is null;
        _input = new PrefetchPipeReader(input ?? stream, waitsWithoutBlock, BlockPool.Instance, OnInputEnded)
        {
            Movable = shared || input is not null ? null : onLoop,
            HalfClose = shared ? null : new HalfClose(time),
        };
        _gathering = shared ? new GatheringPipeWriter(stream, onLoop?.Loop) : null;
        Transport = this;
    }

    public override string ConnectionId { get; set; }

    /// <summary>Made when first asked for, as is all that only the HTTP engine needs: many connections never come to it.</summary>
    public override IFeatureCollection Features =>
        field ??= new FeatureCollection(8) { [typeof(IMemoryPoolFeature)] = this, [typeof(StreamConnection)] = this };

    public override IDictionary<object, object?> Items { get => field ??= new Dictionary<object, object?>(0); set; }

    public override IDuplexPipe Transport { get; set; }

    public override CancellationToken ConnectionClosed { get; set; }

    public override EndPoint? LocalEndPoint { get => field ??= _carrier.LocalEndPoint; set; }

    public override EndPoint? RemoteEndPoint { get; set; }

    public PipeReader Input => _input;

    public PipeWriter Output => (PipeWriter?)_gathering ?? (_output ??= new WriteBehindPipeWriter(_stream, BlockPool.Instance, Abort));

    /// <summary>Whether the HTTP engine's last answer is still on its way into <see cref="Stream"/>, so that nobody else may write there.</summary>
    public bool IsWriting => _output is { IsSending: true };

    /// <summary>Completes when it no longer is.</summary>
    public Task Written => _output?.Sent ?? Task.CompletedTask;

    public MemoryPool<byte> MemoryPool => BlockPool.Instance;

    /// <summary>The event loop that brings its bytes at present; null where there is none.</summary>
    public EventLoop? Loop => (_socket as LoopStream)?.Loop ?? (_stream as MuxStream)?.Loop;

    public Stream Stream => _stream;

    /// <summary>Completes when the connection was disposed by whoever serves it.</summary>
    public Task Done => _done.Task;

    /// <summary>Answers what it can in the HTTP engine's place, where requests come one after the other. Set before the connection is served.</summary>
    public IRequestInterceptor? Interceptor
    {
        get => _input.Interceptor;
        set => _input.Interceptor = value;
    }

    /// <summary>A request is being served. Of use where there is one at a time; may be said again with another grace.</summary>
    /// <param name="grace">For how long after its last byte the client may end its side and still be answered. Later, it has gone.</param>
    public void BeginRequest(TimeSpan grace)
    {
        if (_input.HalfClose?.BeginRequest(grace) is true)
        {
            OnEnded(null);
        }
    }

    /// <summary>From now on only the reader learns of a FIN or a reset, after the data that preceded it.</summary>
    public void BeginTunnel() => _isTunnel = true;

    public void EndRequest() => _input.HalfClose?.EndRequest();

    public override void Abort(ConnectionAbortedException abortReason) => Abort();

    public override void Abort()
    {
        if (Interlocked.Exchange(ref _aborted, 1) == 0)
        {
            // Linger 0 would reset: a peer that still reads its answer should get it, so only close.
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
                await _output.Sent.WaitAsync(LastResponseTimeout, _time).ConfigureAwait(false);
                await _output.FlushAsync().ConfigureAwait(false);
                await _output.Sent.WaitAsync(LastResponseTimeout, _time).ConfigureAwait(false);
            }
            else if (_gathering is not null)
            {
                await _gathering.CompleteAsync().ConfigureAwait(false);
                await _gathering.Written.ConfigureAwait(false);
            }

            if (Volatile.Read(ref _aborted) == 0)
            {
                await CloseGracefullyAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or SocketException or InvalidOperationException or TimeoutException)
        {
            // The peer is gone: nothing is left to say to it.
        }
        finally
        {
            await _stream.DisposeAsync().ConfigureAwait(false);
            Close();
            await _input.CompleteAsync().ConfigureAwait(false);
            OnEnded(null);
            await base.DisposeAsync().ConfigureAwait(false);
            _done.TrySetResult();
        }
    }

    /// <summary>Writes below the HTTP engine, between two of its frames; over HTTP/1.1 only while it has nothing to write.</summary>
    public async ValueTask InterjectAsync(ReadOnlyMemory<byte> bytes)
    {
        if (_gathering is not null)
        {
            _gathering.Interject(bytes);
            return;
        }

        await Output.WriteAsync(bytes).ConfigureAwait(false);
    }

    /// <summary>Writes to <see cref="Stream"/> for the last time. A plain connection sends its FIN in the same segment.</summary>
    public ValueTask WriteLastAsync(ReadOnlyMemory<byte> bytes) =>
        _stream is LoopStream plain ? plain.WriteLastAsync(bytes) : _stream.WriteAsync(bytes);

    /// <summary>The engine has ended a request and read all of it: what it reads next is the head of another one.</summary>
    public void ExpectRequest() => _input.ExpectRequest();

    /// <summary>The interceptor has answered the first bytes that it was shown.</summary>
    /// <param name="count">How many.</param>
    /// <param name="isLast">Whether the connection ends with this answer.</param>
    public void CompleteIntercepted(long count, bool isLast) => _input.CompleteIntercepted(count, isLast);

    /// <summary>The interceptor waits no longer for the rest of a request. From any thread, at any time.</summary>
    /// <returns>False when it is being shown more just now: to be asked again.</returns>
    public bool TryStopGathering() => _input.TryStopGathering();

    /// <summary>The interceptor leaves what it was shown to the engine.</summary>
    /// <param name="consumed">Stands for what it has consumed; the engine reads this first.</param>
    public void DeclineIntercepted(ReadOnlySpan<byte> consumed) => _input.DeclineIntercepted(consumed);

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
            stream.End(isUnseen: _input.HalfClose is { IsServing: false });
            return;
        }

        if (_stream is SslStream tls)
        {
            await tls.ShutdownAsync().ConfigureAwait(false);
        }

        _socket!.ShutdownSend();
        if (_gathering is not null)
        {
            await ReadRestAsync().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Requests may be on their way that the peer sent before it read the GOAWAY. To close on them would reset the connection: the peer's next write
    /// would fail before it reads which requests nobody has looked at, and it would have to take all of them for broken.
    /// </summary>
    private async ValueTask ReadRestAsync()
    {
        try
        {
            await _input.DrainAsync().WaitAsync(LingerTimeout, _time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // It has had its time.
        }
    }

    private void Close() => (_socket ?? _stream).Dispose();

    private void OnInputEnded(Exception? error)
    {
        if (!_isTunnel)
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

        // Callbacks of the token are the HTTP engine's; they must not run on top of a receive.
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
