using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// One upstream HTTP/1.1 connection and its receive buffer. Used by one exchange at a time; only <see cref="Abort"/> is thread-safe. While
/// idle it keeps a receive pending, which detects a close without a system call.
/// </summary>
/// <param name="stream">Plain to the app, or TLS to a peer; owned.</param>
/// <param name="maxHeadBytes">The size limit of a response head.</param>
public sealed class Http1Connection(Stream stream, int maxHeadBytes, BlockPool pool)
{
    /// <summary>Null where there is TLS.</summary>
    private readonly SocketStream? _socket = stream as SocketStream;

    /// <summary>Set for a kmux stream.</summary>
    private readonly MuxStream? _muxStream = stream as MuxStream;
    private readonly LazyBlock _block = pool.RentLazily();
    private ResponseHead? _head;
    private int _start;
    private int _end;
    private ValueTask<int> _pending;
    private bool _armed;

    /// <summary>A receive into the block may be pending, so the block must not return to the pool.</summary>
    private bool _receiving;

    private bool _isFirstSend;
    private bool _isUnprocessed;

    /// <summary>A timestamp of its pool's clock.</summary>
    public long OpenedAt { get; init; }

    /// <summary>The lock shared by its successive exchanges.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Reused from exchange to exchange. The fast path rarely needs it.</summary>
    public ResponseHead Head => _head ??= CreateHead();

    /// <summary>The event loop that it receives on; null if there is none or it is unknown.</summary>
    public EventLoop? Home => _muxStream is not null ? _muxStream.Loop : (stream as LoopStream)?.Loop;

    /// <summary>The timestamp at which it became idle.</summary>
    public long IdleSince { get; set; }

    /// <summary>Set when the connection belongs to one client and must never enter the shared pool.</summary>
    public ConnectionPin? Pin { get; init; }

    /// <summary>Whether it carried a request before this one.</summary>
    public bool IsReused { get; set; }

    /// <summary>Whether its last request came from a client connection that had sent others before.</summary>
    public bool HasEstablishedClient { get; set; }

    /// <summary>Whether an idle connection is unusable: the upstream closed it, is draining, or sent unsolicited data.</summary>
    public bool IsStale => (_armed && _pending.IsCompleted) || _muxStream is { IsLeaving: true };

    /// <summary>Whether the other end had closed the connection before the first byte of the request could reach it.</summary>
    public bool IsUnprocessed => _isUnprocessed || _muxStream is { IsUnprocessed: true };

    /// <summary>Whether the upstream reports a request that raced with an idle close as unprocessed. Only kmux peers can.</summary>
    public bool ReportsUnprocessed => _muxStream is not null;

    public ReadOnlySpan<byte> Unread => _start == _end ? default : _block.GetSpan()[_start.._end];

    public void Consume(int count) => _start += count;

    /// <param name="onlyOnce">Whether the request is unsafe to resend, so that it matters whether it reached the app.</param>
    public void BeginRequest(bool onlyOnce)
    {
        _head?.Begin();
        _isFirstSend = IsReused && onlyOnce && _socket is not null;
        _isUnprocessed = false;
    }

    /// <summary>Waits for more bytes behind <see cref="Unread"/>. <see cref="Received"/> must be called with the result.</summary>
    public ValueTask<int> ReceiveAsync()
    {
        _receiving = true;
        if (_armed)
        {
            _armed = false;
            return _pending;
        }

        MakeRoom();
        return ReceiveAsync(_block.Memory[_end..]);
    }

    public void Received(int count)
    {
        _receiving = false;
        _end += count;
    }

    /// <summary>Receives into the caller's memory; only while nothing is unread. Empty memory waits until there is something.</summary>
    public ValueTask<int> ReceiveAsync(Memory<byte> destination) => stream.ReadAsync(destination);

    public ValueTask SendAsync(ReadOnlyMemory<byte> bytes) => _isFirstSend ? SendFirstAsync(bytes) : stream.WriteAsync(bytes);

    /// <summary>Begins to watch an idle connection.</summary>
    /// <returns>False if the connection is unusable.</returns>
    public bool TryArm()
    {
        _block.Release();
        _start = _end = 0;
        try
        {
            Watch(ReceiveAsync(_block.Memory));
        }
        catch (ObjectDisposedException)
        {
            return false;
        }

        _receiving = _armed = true;
        return !IsStale;
    }

    /// <summary>Aborts the connection and fails pending operations. Thread-safe and idempotent.</summary>
    public void Abort()
    {
        if (_muxStream is not null)
        {
            _muxStream.Abort();
            return;
        }

        stream.Dispose();
    }

    /// <summary>Gives up the stream after a 101 response, in place of <see cref="Close"/>.</summary>
    public UpgradedContent Detach()
    {
        var content = new UpgradedContent(stream, Unread.ToArray());
        _block.Release();

        // A relay reads the socket in its own way, so the last read would keep the request and its response for good.
        (stream as LoopStream)?.ForgetReader();
        return content;
    }

    /// <summary>Closes the connection. Called once, by its current owner.</summary>
    /// <param name="abort">False lets the upstream read the rest of what was sent.</param>
    public void Close(bool abort = false)
    {
        if (abort)
        {
            Abort();
        }
        else
        {
            stream.Dispose();
        }

        if (!_receiving)
        {
            _block.Release();
        }
        else if (_armed)
        {
            _pending.GetAwaiter().UnsafeOnCompleted(_block.Release);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask SendFirstAsync(ReadOnlyMemory<byte> bytes)
    {
        (_isFirstSend, _isUnprocessed) = (false, true);
        bytes = bytes[await SendSomeAsync(bytes)..];
        _isUnprocessed = LoopbackSocket.WasClosedByPeer(stream);
        if (!bytes.IsEmpty)
        {
            await stream.WriteAsync(bytes);
        }
    }

    /// <summary>Fails only if nothing was sent.</summary>
    private ValueTask<int> SendSomeAsync(ReadOnlyMemory<byte> bytes) => stream switch
    {
        LoopStream loop => loop.SendSomeAsync(bytes),
        MemorySocket memory => memory.SendSomeAsync(bytes),
        _ => _socket!.RuntimeSocket!.SendAsync(bytes, SocketFlags.None),
    };

    private ResponseHead CreateHead()
    {
        var head = new ResponseHead(maxHeadBytes);
        head.Begin();
        return head;
    }

    private void Watch(ValueTask<int> receive) => _pending = receive;

    private void MakeRoom()
    {
        if (_start == _end)
        {
            // An event stream then holds no block between its events.
            _block.Release();
            _start = _end = 0;
        }

        if (_end < _block.Memory.Length)
        {
            return;
        }

        if (_start > 0)
        {
            _block.Memory[_start.._end].CopyTo(_block.Memory);
            (_start, _end) = (0, _end - _start);
            return;
        }

        _block.Grow(_block.Memory.Length * 4);
    }
}
