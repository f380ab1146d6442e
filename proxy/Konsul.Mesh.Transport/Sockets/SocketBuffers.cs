using System.Net;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// Limits a socket's kernel buffers and counts them against the budget, since cgroup v2 charges them to the process. Sent data in flight
/// is not limited, so long paths keep their throughput. Options that a kernel lacks are skipped.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class SocketBuffers : BufferHolder
{
    private const int SolTcp = 6;
    private const int TcpNotSentLowWater = 25;

    /// <summary>A read or write of this size may be part of a bulk transfer. The smallest receive window holds no more.</summary>
    private const int BulkBytes = BufferHolders.MinBytes / 2;

    /// <summary>About what SslStream's buffers and their garbage take while many streams are read at once.</summary>
    private const int TlsReadCost = 128 * 1024;

    /// <summary>Shorter than the time for which an empty socket is sampled, so that its last samples see it idle.</summary>
    private static readonly TimeSpan IdleAfter = TimeSpan.FromMilliseconds(500);

    private readonly SocketStream _socket;
    private readonly BufferBudget _budget;
    private readonly FirstReceiveBuffer _firstBuffer;
    private int _transferred;
    private int _counted;
    private int _reserved;
    private int _maxUnsent;
    private int _tlsSessions;
    private bool? _isLocal;
    private bool _hasRoom;

    /// <summary>Ends at the next sample, which shows what the transfer really takes.</summary>
    private IDisposable? _lead;
    private bool _isAwake;

    /// <summary>Whether its TLS session has carried bulk data.</summary>
    private bool _isWarm;
    private Phase _phase;

    public SocketBuffers(SocketStream socket, BufferBudget budget)
    {
        (_socket, _budget) = (socket, budget);
        Receive = new ReceiveBuffer(socket, budget);
        _firstBuffer = new FirstReceiveBuffer(socket, budget);
        budget.AddSockets(1);
    }

    private enum Phase
    {
        Served,
        Parked,
        Closed,
    }

    public ReceiveBuffer Receive { get; }

    /// <summary>Whether writes must not be merged into one segment, which can exceed the limit on unsent data by 64 KiB.</summary>
    public bool SeparatesWrites => _maxUnsent == BufferBudget.MinChunk;

    private bool IsTls => Volatile.Read(ref _tlsSessions) > 0;

    /// <inheritdoc cref="SocketStream.SetParked"/>
    public void SetParked(bool isParked)
    {
        var (from, to) = isParked ? (Phase.Served, Phase.Parked) : (Phase.Parked, Phase.Served);
        if (Interlocked.CompareExchange(ref _phase, to, from) == from)
        {
            _budget.AddSockets(isParked ? -1 : 1);
        }
    }

    public void OnConnecting() => _firstBuffer.OnConnecting();

    /// <summary>Called with the result of each read.</summary>
    public void OnReceived(int count)
    {
        OnTransferred(count);
        var mayGrow = Receive.IsAlwaysRead || (count >= BulkBytes && !_budget.Sockets.IsInWakeBurst);
        if (mayGrow && _isLocal is { } isLocal)
        {
            // Counted as full until the next sample, so that only some of the sockets that wake together get a large one.
            var capacity = _firstBuffer.Grow(isLocal, isLink: Receive.IsAlwaysRead);
            if (capacity > Volatile.Read(ref _counted))
            {
                Count(capacity);
                Track(_budget);
            }
        }
    }

    /// <inheritdoc cref="SocketStream.WaitBeforeBulkReadAsync"/>
    public ValueTask WaitBeforeBulkReadAsync() =>
        _hasRoom || KernelMemory.Of(_socket).Unread < BufferHolders.MinBytes
            ? ValueTask.CompletedTask
            : WaitForRoomAsync(Work.Http2Transfer, CancellationToken.None);

    /// <summary>Delays the first bulk data of an idle connection until the budget has room for the buffers that will hold it.</summary>
    /// <remarks>What is set aside for it is never settled, but fades. One that has waited until its timeout goes on regardless.</remarks>
    public async ValueTask WaitForRoomAsync(Work work, CancellationToken cancellation)
    {
        if (!_hasRoom && !Receive.IsAlwaysRead && _phase != Phase.Closed)
        {
            _budget.Refresh();
            Track(_budget);
            var client = (_socket.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
            var admission = _budget.Admission.TryEnter(work)
                ?? await _budget.Admission.WaitAsync(work, client, flow: null, cancellation);
            Interlocked.Exchange(ref _lead, admission?.Lead)?.Dispose();
            Track(_budget);
            cancellation.ThrowIfCancellationRequested();
        }

        _hasRoom = true;
    }

    /// <summary>Called with the result of each read and write.</summary>
    public void OnTransferred(int count)
    {
        if (count <= 0)
        {
            return;
        }

        MarkProgress();
        var isWatched = !Receive.IsAlwaysRead && (IsWaking || _budget.Pressure >= Pressure.Refuse);
        var hasBacklog = isWatched && CheckBacklog(isBulk: count >= BulkBytes);
        _transferred += count;
        if (_transferred < BufferHolders.MinBytes && !hasBacklog)
        {
            return;
        }

        _transferred = 0;
        Track(_budget);
        if (count >= BulkBytes && IsTls && !_isWarm)
        {
            SetWarm(true);
        }

        if (_isLocal is null)
        {
            _isLocal = _socket is not { RemoteEndPoint: IPEndPoint peer, LocalEndPoint: IPEndPoint own }
                || IPAddress.IsLoopback(own.Address) || own.Address.Equals(peer.Address);
            if (_isLocal.Value)
            {
                _firstBuffer.Lock();
            }
        }

        var usual = (_isLocal is true ? 1 : 4) * BlockPool.BulkBlock;
        var maxUnsent = _budget.Pressure >= Pressure.ShrinkBuffers ? BufferBudget.MinChunk : usual;
        if (maxUnsent != _maxUnsent)
        {
            _socket.TrySetOption(SolTcp, TcpNotSentLowWater, _maxUnsent = maxUnsent);
        }
    }

    /// <summary>Charges the socket's TLS state to the budget until it closes.</summary>
    public void OnSecured()
    {
        _budget.Sockets.AddTlsSessions(1);
        if (Interlocked.Increment(ref _tlsSessions) <= 0)
        {
            _budget.Sockets.AddTlsSessions(-1);
        }
    }

    public void OnClosed()
    {
        _budget.AddSockets(Interlocked.Exchange(ref _phase, Phase.Closed) == Phase.Served ? -1 : 0);
        _budget.Sockets.AddTlsSessions(-Interlocked.Exchange(ref _tlsSessions, int.MinValue));
        Receive.OnClosed();
        _firstBuffer.OnClosed();
        Count(0);
        SetAwake(false);
        SetWarm(false);
    }

    internal override bool TryReset()
    {
        _socket.Shed();
        return true;
    }

    private protected override int Measure()
    {
        Interlocked.Exchange(ref _lead, null)?.Dispose();
        var memory = KernelMemory.Of(_socket);
        if (memory.Capacity > 0 && _isLocal is false)
        {
            Receive.Adjust(memory.Unread, memory.Capacity, isIdle: StalledFor >= IdleAfter);
        }

        Count(memory.Total);
        SetAwake(_isAwake || memory.Total >= BufferHolders.MinBytes);
        ReserveForTransfer(isStalled: memory.Unread >= BufferHolders.MinBytes && StalledFor > TimeSpan.Zero);
        return memory.Total;
    }

    private protected override void OnIdle()
    {
        _hasRoom = false;
        SetAwake(false);
        ReserveForTransfer(isStalled: false);
    }

    /// <summary>Counts the socket's data before the next sample, and sheds the socket if there is no room for it.</summary>
    /// <returns>Whether data is piling up in either direction.</returns>
    private bool CheckBacklog(bool isBulk)
    {
        // OpenSSL keeps buffers for the largest records of a connection, so each one that wakes may take memory for good.
        if (isBulk && IsWaking && IsTls && _budget.ConnectionPressure == Pressure.Reset)
        {
            ShedSoon(_budget);
        }

        if (!isBulk && Volatile.Read(ref _counted) == 0)
        {
            return false;
        }

        var memory = KernelMemory.Of(_socket);
        if (memory.Total < BufferHolders.MinBytes)
        {
            Count(0);
            return false;
        }

        // A buffer with unread data will soon be full.
        var unfilled = memory.Unread > 0 ? Math.Min(memory.Capacity, ReceiveBuffer.DefaultSize) - memory.Unread : 0;
        Count(memory.Total + Math.Max(0, unfilled));
        SetAwake(true);
        if (isBulk)
        {
            _budget.Refresh();
            OnBacklog(_budget, isInKernel: memory.Unread > 0);
        }

        return true;
    }

    private void SetAwake(bool isAwake)
    {
        var counts = isAwake && _phase != Phase.Closed;
        if (Interlocked.Exchange(ref _isAwake, counts) != counts)
        {
            _budget.Sockets.AddAwake(counts ? 1 : -1);
        }
    }

    private void SetWarm(bool isWarm)
    {
        if (Interlocked.Exchange(ref _isWarm, isWarm) != isWarm)
        {
            _budget.Sockets.AddWarmTlsSessions(isWarm ? 1 : -1);
        }

        // It may have been closed on another thread meanwhile.
        if (isWarm && _phase == Phase.Closed)
        {
            SetWarm(false);
        }
    }

    private void Count(int bytes) => _budget.AddHeld(bytes - Interlocked.Exchange(ref _counted, bytes));

    /// <summary>
    /// A TLS transfer allocates outside the pool, and most when its reader resumes. An HTTP/2 upload fills its window as soon as its
    /// destination pauses. New work must leave room for that.
    /// </summary>
    private void ReserveForTransfer(bool isStalled)
    {
        var isTransferring = IsTls ? _isAwake : _hasRoom && _phase != Phase.Closed;
        var reserved = IsTls && isStalled ? TlsReadCost
            : isTransferring ? TlsReadCost / 2
            : 0;
        _budget.AddReserved(reserved - _reserved);
        _reserved = reserved;
    }
}
