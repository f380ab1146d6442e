using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// A kmux stream, for one reader and one writer at a time. Continuations run on the receiving thread and must not block. Disposing is like
/// closing a socket: the peer can still read what was sent.
/// </summary>
public sealed class MuxStream : DuplexStream, IValueTaskSource<int>, IValueTaskSource
{
    /// <summary>The stream carries HTTP/1.1.</summary>
    public const byte Http = 1;

    /// <summary>The stream carries a TCP connection.</summary>
    public const byte Tcp = 2;

    /// <summary>The client's announcement of a renewed certificate.</summary>
    public const byte Renewal = 3;

    private readonly MuxConnection _connection;
    private ManualResetValueTaskSourceCore<int> _reading;
    private ManualResetValueTaskSourceCore<bool> _writing;
    private int _isDisposed;

    internal MuxStream(MuxConnection connection, MuxStreamState state)
    {
        (_connection, State) = (connection, state);
        state.Owner = this;
    }

    /// <summary>The loop on which continuations run; null for the thread pool.</summary>
    public EventLoop? Loop => _connection.Loop;

    /// <summary>Whether its link is draining or closed.</summary>
    public bool IsLeaving => _connection.IsLeaving;

    /// <summary>Whether the server of its link has begun to drain it, as a proxy does before it stops.</summary>
    public bool IsServerLeaving => _connection.IsServerLeaving;

    /// <summary>Whether the peer reported that it processed nothing sent since its last data, so a retry is safe.</summary>
    public bool IsUnprocessed => State.IsUnprocessed;

    /// <summary>The connection that carries its link.</summary>
    public Stream Transport => _connection.Transport;

    internal MuxStreamState State { get; }

    /// <summary>Half-closes the stream; reading can continue. No write may be pending.</summary>
    /// <param name="unprocessed">Data received since the last write was not processed, so the peer may retry.</param>
    public void End(bool unprocessed = false) => _connection.End(this, unprocessed);

    /// <summary>Closes the stream as unprocessed, so the peer may retry.</summary>
    public void Refuse() => Close(MuxCode.Refused, isAbrupt: true);

    /// <summary>Closes it at once: what the other end has not read yet is lost.</summary>
    public void Abort() => Close(MuxCode.None, isAbrupt: true);

    /// <summary>Closes it like a TCP reset: the peer reads what was written, and then gets an error.</summary>
    public void Reset() => Close(MuxCode.ConnectionReset, isAbrupt: true);

    /// <exception cref="MuxException">The stream was closed prematurely.</exception>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromCanceled<int>(cancellationToken);
        }

        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) != 0, this);
        try
        {
            if (_connection.Read(this, buffer) is { } count)
            {
                return new ValueTask<int>(count);
            }
        }
        catch (MuxException e)
        {
            return ValueTask.FromException<int>(e);
        }

        var read = new ValueTask<int>(this, _reading.Version);
        return cancellationToken.CanBeCanceled ? CancelableAsync(read, cancellationToken) : read;
    }

    /// <exception cref="MuxException">The peer accepts no more data.</exception>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromCanceled(cancellationToken);
        }

        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) != 0, this);
        try
        {
            if (buffer.IsEmpty || _connection.Write(this, buffer))
            {
                return ValueTask.CompletedTask;
            }
        }
        catch (MuxException e)
        {
            return ValueTask.FromException(e);
        }

        var write = new ValueTask(this, _writing.Version);
        return cancellationToken.CanBeCanceled ? CancelableAsync(write, cancellationToken) : write;
    }

    /// <summary>Writes need no explicit flush.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    int IValueTaskSource<int>.GetResult(short token) => _reading.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _reading.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _reading.OnCompleted(continuation, state, token, flags);

    void IValueTaskSource.GetResult(short token) => _writing.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _writing.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _writing.OnCompleted(continuation, state, token, flags);

    internal bool TryShed() => _connection.TryShed(this);

    internal void BeginRead() => _reading.Reset();

    internal void BeginWrite() => _writing.Reset();

    internal void EndRead(int count, MuxCode? fault)
    {
        if (fault is { } code)
        {
            _reading.SetException(new MuxException(code));
        }
        else
        {
            _reading.SetResult(count);
        }
    }

    internal void EndWrite(MuxCode? fault)
    {
        if (fault is { } code)
        {
            _writing.SetException(new MuxException(code));
        }
        else
        {
            _writing.SetResult(true);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Close(MuxCode.None, isAbrupt: false);
        }

        base.Dispose(disposing);
    }

    private void Close(MuxCode code, bool isAbrupt)
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _connection.Close(this, code, isAbrupt);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> CancelableAsync(ValueTask<int> read, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(static (s, token) => ((MuxStream)s!).CancelRead(token), this);
        return await read;
    }

    /// <summary>Part of the write may have been sent, so canceling it closes the stream.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask CancelableAsync(ValueTask write, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(static s => ((MuxStream)s!).Dispose(), this);
        try
        {
            await write;
        }
        catch (MuxException e) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException(e.Message, e, cancellation);
        }
    }

    private void CancelRead(CancellationToken cancellation)
    {
        if (_connection.TryCancelRead(this))
        {
            _reading.SetException(new OperationCanceledException(cancellation));
        }
    }
}
