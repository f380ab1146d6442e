using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>A connection on an event loop. It enters the loop's epoll set only when an operation first has to wait.</summary>
[SuppressMessage("Interoperability", "CA1416", Justification = "It needs an event loop, which only Linux can create.")]
public sealed class LoopStream : SocketStream, IReadinessHandler
{
    private static int _last;

    private readonly SocketHandle _handle;
    private readonly LoopReceive _receive;
    private readonly LoopSend _send;

    /// <summary>Guards the loop, the key and the watched events, which change together.</summary>
    private readonly Lock _lock = new();
    private volatile EventLoop _loop;
    private ulong _key;
    private volatile Readiness _watched;

    private volatile LoopConnect? _connect;
    private volatile LoopOperation? _relayInput;
    private volatile LoopOperation? _relayOutput;
    private EndPoint? _local;
    private int? _number;
    private bool _isDialed;
    private volatile bool _isShutDown;
    private volatile bool _isClosed;

    /// <param name="loop">Closes the stream if it has stopped.</param>
    /// <param name="descriptor">Non-blocking; owned.</param>
    /// <param name="remote">The peer's address.</param>
    internal LoopStream(EventLoop loop, int descriptor, EndPoint remote, BufferBudget budget)
        : base(budget)
    {
        (_loop, _handle, RemoteEndPoint) = (loop, new SocketHandle(descriptor), remote);
        (_receive, _send) = (new LoopReceive(this), new LoopSend(this));
        Buffers = budget.IsLimited ? new SocketBuffers(this, budget) : null;
        if (!loop.TryRegister(this, out _key))
        {
            Dispose();
        }
    }

    public EventLoop Loop => _loop;

    public override SafeHandle Handle => _handle;

    public override EndPoint RemoteEndPoint { get; }

    public override EndPoint? LocalEndPoint => _local ??= FindLocalEndPoint();

    /// <summary>Whether continuations run on the loop, where nothing may block. By default they run on the thread pool.</summary>
    public bool StaysOnLoop
    {
        get => _receive.StaysOnLoop;
        set => _receive.StaysOnLoop = _send.StaysOnLoop = value;
    }

    /// <summary>
    /// Decides its loop; see <see cref="EventLoops.For"/>. It is assigned on first use, because if upstream connections took numbers too, a
    /// gateway's clients would all get odd ones.
    /// </summary>
    internal int Number => _number ??= Interlocked.Increment(ref _last);

    internal bool IsClosed => _isClosed;

    /// <summary>Null without a memory limit.</summary>
    internal SocketBuffers? Buffers { get; }

    /// <summary>Until it is, the first wait also reports what has already arrived.</summary>
    internal bool IsWatched => _watched != Readiness.None;

    /// <summary>Whether epoll has reported FIN or an error.</summary>
    internal bool HasInputEnded => _receive.HasEnded;

    /// <summary>A relay's operation on this socket: notified and closed together with reads.</summary>
    internal LoopOperation? RelayInput { get => _relayInput; set => _relayInput = value; }

    /// <summary>The same for writes.</summary>
    internal LoopOperation? RelayOutput { get => _relayOutput; set => _relayOutput = value; }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested ? ValueTask.FromCanceled<int>(cancellationToken)
        : _receive.ReceiveAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested
            ? ValueTask.FromCanceled(cancellationToken)
            : _send.SendAllAsync(buffer, isLast: false, cancellationToken);

    /// <summary>Sends the last bytes of the connection. FIN leaves in the same segment, which saves the peer a packet.</summary>
    public ValueTask WriteLastAsync(ReadOnlyMemory<byte> bytes) => _send.SendAllAsync(bytes, isLast: true, default);

    /// <summary>Lets go of the last reader, which the stream would keep alive until its next read. No read may be in progress.</summary>
    public void ForgetReader() => _receive.ForgetAwaiter();

    /// <summary>Sends what the kernel takes at once.</summary>
    /// <returns>The number of bytes sent.</returns>
    public ValueTask<int> SendSomeAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation = default) =>
        _send.SendSomeAsync(bytes, cancellation);

    /// <summary>Best effort, for the alert that ends a failed TLS handshake.</summary>
    public override void Write(byte[] buffer, int offset, int count)
    {
        if (Libc.Send(_handle, buffer.AsSpan(offset, count)) != count)
        {
            throw new IOException("Unable to write to the connection without blocking.");
        }
    }

    public override int Peek(Span<byte> buffer) => _receive.Peek(buffer);

    public override void ShutdownSend()
    {
        if (!_isShutDown)
        {
            // It fails only if the connection is broken, which the next read reports.
            _ = Libc.ShutdownSend(_handle);
            _isShutDown = true;
        }
    }

    public override void Reset() => Close(resets: true);

    public override bool TryGetOption(int level, int name, Span<byte> value)
    {
        try
        {
            return Libc.GetOption(_handle, level, name, value) == 0;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>For a connection that will not migrate: such connections are assigned round robin. No read may be pending.</summary>
    public void Spread() => MoveTo(_loop.All.NextRoundRobin());

    /// <summary>On its loop, while no read is pending: migrates to the loop that should serve it at the present load.</summary>
    /// <returns>False when it stays.</returns>
    public bool TryRebalance() => _loop.IsCurrent && MoveTo(_loop.All.For(Number));

    /// <summary>Like <see cref="TryRebalance"/>, and posts <paramref name="then"/> to the new loop.</summary>
    internal bool TryMove(IThreadPoolWorkItem then)
    {
        if (!TryRebalance())
        {
            return false;
        }

        _loop.Post(then);
        return true;
    }

    /// <summary>A caller on the same loop continues there.</summary>
    /// <param name="loop">The loop of the new connection.</param>
    /// <param name="to">An IP or Unix endpoint.</param>
    /// <param name="sendsFirst">
    /// The caller writes at once, so the handshake's last ACK can leave with that data. Otherwise the peer would see the connection late.
    /// </param>
    /// <exception cref="SocketException">The connection was refused or failed.</exception>
    /// <exception cref="OperationCanceledException">The attempt was canceled.</exception>
    public static ValueTask<SocketStream> ConnectAsync(
        EventLoop loop, EndPoint to, BufferBudget budget, CancellationToken cancellation, bool sendsFirst = false)
    {
        ArgumentNullException.ThrowIfNull(to);
        var address = to.Serialize();
        var descriptor = Libc.NewSocket(MemoryMarshal.Read<ushort>(address.Buffer.Span));
        return descriptor >= 0
            ? ConnectAsync(loop, descriptor, to, address, budget, sendsFirst, cancellation)
            : ValueTask.FromException<SocketStream>(new SocketException((int)SocketErrors.Of(-descriptor)));
    }

    /// <summary>The same with a non-blocking descriptor, which it takes over.</summary>
    internal static async ValueTask<SocketStream> ConnectAsync(
        EventLoop loop, int descriptor, EndPoint to, SocketAddress address, BufferBudget budget, bool sendsFirst,
        CancellationToken cancellation)
    {
        var stream = new LoopStream(loop, descriptor, to, budget);
        try
        {
            if (sendsFirst)
            {
                TcpOptions.DelayAcks(stream._handle);
            }

            stream.Buffers?.OnConnecting();
            stream._receive.AssumeEmpty();
            var connect = stream._connect = new LoopConnect(stream, address, isImmediate: sendsFirst) { StaysOnLoop = loop.IsCurrent };
            ObjectDisposedException.ThrowIf(stream._isClosed, loop);
            await connect.ConnectAsync(cancellation);
            (stream._connect, stream._isDialed) = (null, true);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }

    /// <summary>An operation waits for these events. The kernel also reports those that have happened already.</summary>
    internal void Watch(Readiness events)
    {
        if ((_watched & events) == events)
        {
            return;
        }

        bool isWatched;
        lock (_lock)
        {
            var all = _watched | events | Readiness.Input | Readiness.InputEnded;
            isWatched = _isClosed || _loop.TryWatch(_handle, _key, all, isNew: _watched == Readiness.None);
            _watched = all;
        }

        if (!isWatched)
        {
            Dispose();
        }
    }

    void IReadinessHandler.OnReady(Readiness readiness)
    {
        if ((readiness & ~Readiness.Output) != 0)
        {
            _receive.Changed(readiness);
            _relayInput?.Changed();
        }

        if ((readiness & (Readiness.Output | Readiness.HangUp | Readiness.Error)) != 0)
        {
            _connect?.Changed();
            _send.Changed();
            _relayOutput?.Changed();
        }
    }

    void IReadinessHandler.Abort() => Dispose();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Close(resets: false);
        }

        base.Dispose(disposing);
    }

    /// <remarks>Closing removes the descriptor from the epoll set. Events that are under way carry a key that matches nothing.</remarks>
    private void Close(bool resets)
    {
        lock (_lock)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = true;
            _loop.Unregister(_key);
        }

        Buffers?.OnClosed();
        _connect?.Close();
        _receive.Close();
        _send.Close();
        _relayInput?.Close();
        _relayOutput?.Close();
        if (resets)
        {
            Libc.ResetOnClose(_handle);
        }
        else if (_isDialed)
        {
            // With unread data, a close alone would send RST without FIN.
            ShutdownSend();
        }

        _handle.Dispose();
    }

    /// <returns>False when it is there already, or closed.</returns>
    internal bool MoveTo(EventLoop other)
    {
        if (other == _loop)
        {
            return false;
        }

        bool hasArrived;
        lock (_lock)
        {
            if (_isClosed)
            {
                return false;
            }

            _loop.Unregister(_key, _watched == Readiness.None ? null : _handle);
            _loop = other;
            _receive.Moved();
            hasArrived = other.TryRegister(this, out _key)
                && (_watched == Readiness.None || other.TryWatch(_handle, _key, _watched, isNew: true));
        }

        if (!hasArrived)
        {
            Dispose();
        }

        return true;
    }

    private EndPoint? FindLocalEndPoint()
    {
        try
        {
            var address = new SocketAddress(RemoteEndPoint.AddressFamily, Libc.MaxAddressSize);
            return Libc.GetLocalAddress(_handle, address) == 0 ? RemoteEndPoint.Create(address) : null;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }
}
