using System.Net.Sockets;
using System.Runtime.InteropServices;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// A connection whose waiting is done by an event loop. One read and one write at a time, each from any thread. A read into no memory waits until there is
/// something, so that nobody needs a buffer for a silent connection.
/// </summary>
/// <remarks>The socket is for options and addresses. Who closes it must dispose the stream before: else those who wait wait for ever.</remarks>
public sealed class LoopStream : NetworkStream, IReadinessHandler
{
    private static int _last;
    private readonly int _number = Interlocked.Increment(ref _last);
    private readonly SafeHandle _handle;
    private readonly LoopReceive _receive;
    private readonly LoopSend _send;

    /// <summary>Null while it is registered for the first time; a loop that ends may close it even then.</summary>
    private volatile Place? _place;
    private int _isClosed;

    internal LoopStream(EventLoop loop, Socket connected, bool ownsSocket)
        : base(connected, ownsSocket)
    {
        _handle = connected.SafeHandle;
        Libc.SetBlocking(_handle, false);
        _receive = new LoopReceive(loop, _handle);
        _send = new LoopSend(_handle);
        _place = Register(loop);
    }

    /// <summary>Which one waits for it.</summary>
    public EventLoop Loop => _place!.Loop;

    /// <summary>Whether those who wait go on upon the loop, where nothing may block or take long. Else, as at first, on the thread pool.</summary>
    public bool StaysOnLoop
    {
        get => _receive.StaysOnLoop;
        set => _receive.StaysOnLoop = _send.StaysOnLoop = value;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested ? ValueTask.FromCanceled<int>(cancellationToken) : _receive.ReceiveAsync(buffer, cancellationToken);

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested ? ValueTask.FromCanceled(cancellationToken) : _send.SendAllAsync(buffer, cancellationToken);

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Sends what the kernel takes at once.</summary>
    /// <returns>How many bytes that were.</returns>
    public ValueTask<int> SendSomeAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation = default) => _send.SendSomeAsync(bytes, cancellation);

    /// <summary>Closes the socket with RST, owned or not. Disposing would send FIN first.</summary>
    public void Reset()
    {
        Unregister();
        Socket.Close(timeout: 0);
    }

    /// <summary>While nobody reads or writes, for a connection that will never move again: such ones are spread over all loops.</summary>
    public void Spread()
    {
        if (Loop.All.InTurn() is var next && next != Loop)
        {
            MoveTo(next);
        }
    }

    /// <summary>On its loop, while nobody reads or writes: leaves it for the one that is to serve it now, if that is another.</summary>
    /// <param name="then">What goes on there.</param>
    /// <returns>False when it stays.</returns>
    internal bool TryMove(IThreadPoolWorkItem then)
    {
        var better = Loop.All.For(_number);
        if (better == Loop || !Loop.IsCurrent)
        {
            return false;
        }

        MoveTo(better);
        better.Post(then);
        return true;
    }

    void IReadinessHandler.OnReady(Readiness readiness)
    {
        if ((readiness & ~Readiness.Output) != 0)
        {
            _receive.Changed(readiness);
        }

        if ((readiness & (Readiness.Output | Readiness.HangUp | Readiness.Error)) != 0)
        {
            _send.Changed();
        }
    }

    void IReadinessHandler.Abort() => Dispose();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Unregister();
        }

        base.Dispose(disposing);
    }

    private void Unregister()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) == 0)
        {
            _place?.Leave(_handle);
            _receive.Close();
            _send.Close();
        }
    }

    private void MoveTo(EventLoop other)
    {
        _place?.Leave(_handle);
        _receive.MoveTo(other);
        try
        {
            _place = Register(other);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Dispose();
        }

        if (Volatile.Read(ref _isClosed) != 0)
        {
            // By somebody else, who may have looked for it where it was before.
            _place?.Leave(_handle);
        }
    }

    private Place Register(EventLoop loop) => new(loop, loop.Register(_handle, this, Readiness.Input | Readiness.Output | Readiness.InputEnded));

    /// <summary>A key means something to its own loop only, so both change together.</summary>
    private sealed record Place(EventLoop Loop, ulong Key)
    {
        public void Leave(SafeHandle socket) => Loop.Unregister(socket, Key);
    }
}
