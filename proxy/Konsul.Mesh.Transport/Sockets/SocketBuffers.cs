using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// Limits a socket's kernel buffers and counts them against the budget, since cgroup v2 charges them to the process. Sent data in flight
/// is not limited, so long paths keep their throughput. Options that a kernel lacks are skipped.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class SocketBuffers : BufferHolder
{
    private const int SolSocket = 1;
    private const int SoReceiveBuffer = 8;
    private const int SoMemoryInfo = 55;
    private const int SoBufferLock = 72;
    private const int SolTcp = 6;
    private const int TcpWindowClamp = 10;
    private const int TcpNotSentLowWater = 25;
    private const int DefaultReceiveBuffer = ReceiveBuffer.DefaultSize;

    /// <summary>About what SslStream's buffers and their garbage take while many streams are read at once.</summary>
    private const int TlsReadCost = 128 * 1024;

    /// <summary>Shorter than the time for which an empty socket is sampled, so that its last samples see it idle.</summary>
    private static readonly TimeSpan IdleAfter = TimeSpan.FromMilliseconds(500);

    private readonly SocketStream _socket;
    private readonly BufferBudget _budget;
    private int _transferred;
    private int _counted;
    private int _reserved;
    private int _maxUnsent;
    private int _tlsSessions;
    private bool? _isLocal;
    private bool _isDialed;
    private Phase _phase;

    public SocketBuffers(SocketStream socket, BufferBudget budget)
    {
        (_socket, _budget) = (socket, budget);
        Receive = new ReceiveBuffer(socket, budget);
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

    /// <summary>
    /// Every upload fills its receive buffer before the proxy can react, even one that is then parked. Accepted sockets therefore inherit a
    /// small buffer, which grows once they are read. Setting a size turns autotuning off, which remote peers need. Where it cannot be
    /// turned on again (before Linux 5.15), they keep the default, and local ones start with their final size.
    /// </summary>
    public static void LimitListener(Socket listening, BufferBudget budget)
    {
        if (!budget.IsLimited)
        {
            return;
        }

        var isLoopback = listening.LocalEndPoint is IPEndPoint own && IPAddress.IsLoopback(own.Address);
        var firstSize = budget.InitialWindow(DefaultReceiveBuffer, divisor: 8192, minimum: BufferBudget.MinChunk);
        if (firstSize < DefaultReceiveBuffer / 2 && TryUnlock())
        {
            Libc.TrySetOption(listening.SafeHandle, SolSocket, SoReceiveBuffer, firstSize);
            _ = TryUnlock();
        }
        else if (isLoopback)
        {
            Libc.TrySetOption(listening.SafeHandle, SolSocket, SoReceiveBuffer, ServedSize(budget));
        }

        bool TryUnlock() => Libc.TrySetOption(listening.SafeHandle, SolSocket, SoBufferLock, 0);
    }

    /// <inheritdoc cref="SocketStream.UnreadMemory"/>
    public static int UnreadMemoryOf(SocketStream socket)
    {
        // SK_MEMINFO_RMEM_ALLOC, and FWD_ALLOC for the rest of its pages.
        Span<int> info = stackalloc int[5];
        return socket.TryGetOption(SolSocket, SoMemoryInfo, MemoryMarshal.AsBytes(info)) ? info[0] + info[4] : 0;
    }

    /// <inheritdoc cref="SocketStream.SetParked"/>
    public void SetParked(bool isParked)
    {
        var (from, to) = isParked ? (Phase.Served, Phase.Parked) : (Phase.Parked, Phase.Served);
        if (Interlocked.CompareExchange(ref _phase, to, from) == from)
        {
            _budget.AddSockets(isParked ? -1 : 1);
        }
    }

    /// <summary>A receive buffer below two loopback segments stalls the sender, unless it is set before the handshake.</summary>
    public void OnConnecting()
    {
        _isDialed = true;
        if (_budget.IsConstrained && _socket.RemoteEndPoint is IPEndPoint peer && IPAddress.IsLoopback(peer.Address))
        {
            _socket.TrySetOption(SolSocket, SoReceiveBuffer, 2 * BufferBudget.MinChunk);
        }
    }

    /// <summary>Called with the result of each read and write.</summary>
    public void OnTransferred(int count)
    {
        if (count <= 0)
        {
            return;
        }

        MarkProgress();
        if ((_transferred += count) < BufferHolders.MinBytes)
        {
            return;
        }

        _transferred = 0;
        Track(_budget);
        if (_isLocal is null)
        {
            _isLocal = _socket is not { RemoteEndPoint: IPEndPoint peer, LocalEndPoint: IPEndPoint own }
                || IPAddress.IsLoopback(own.Address) || own.Address.Equals(peer.Address);
            SizeReceiveBuffer(_isLocal.Value);
        }

        var maxUnsent = _budget.IsConstrained ? BufferBudget.MinChunk : (_isLocal is true ? 1 : 4) * BlockPool.BulkBlock;
        if (maxUnsent != _maxUnsent)
        {
            _socket.TrySetOption(SolTcp, TcpNotSentLowWater, _maxUnsent = maxUnsent);
        }
    }

    /// <summary>Charges the socket's TLS state to the budget until it closes.</summary>
    public void OnSecured()
    {
        _budget.AddTlsSessions(1);
        if (Interlocked.Increment(ref _tlsSessions) <= 0)
        {
            _budget.AddTlsSessions(-1);
        }
    }

    public void OnClosed()
    {
        _budget.AddSockets(Interlocked.Exchange(ref _phase, Phase.Closed) == Phase.Served ? -1 : 0);
        _budget.AddTlsSessions(-Interlocked.Exchange(ref _tlsSessions, int.MinValue));
        Receive.OnClosed();
    }

    internal override bool TryReset()
    {
        _socket.Reset();
        return true;
    }

    private protected override int Measure()
    {
        // SK_MEMINFO_RMEM_ALLOC, RCVBUF and WMEM_QUEUED of sock_diag(7).
        Span<int> info = stackalloc int[6];
        var isOpen = _socket.TryGetOption(SolSocket, SoMemoryInfo, MemoryMarshal.AsBytes(info));
        var (unread, capacity, unacknowledged) = isOpen ? (info[0], info[1], info[5]) : default;
        if (isOpen && _isLocal is false)
        {
            Receive.Adjust(unread, capacity, isIdle: StalledFor >= IdleAfter);
        }

        ReserveForTls(isBacklogged: unread >= BufferHolders.MinBytes && StalledFor > TimeSpan.Zero);
        _budget.AddHeld(unread + unacknowledged - _counted);
        return _counted = unread + unacknowledged;
    }

    /// <summary>The SO_RCVBUF of an accepted socket that is being read. The kernel doubles the value.</summary>
    private static int ServedSize(BufferBudget budget) =>
        budget.InitialWindow(DefaultReceiveBuffer, divisor: 2048, minimum: DefaultReceiveBuffer / 4);

    /// <summary>Once its reader resumes, a TLS stream allocates outside the pool. New requests must leave room for that.</summary>
    private void ReserveForTls(bool isBacklogged)
    {
        var reserved = isBacklogged && Volatile.Read(ref _tlsSessions) > 0 ? TlsReadCost : 0;
        _budget.AddCredit(reserved - _reserved);
        _reserved = reserved;
    }

    /// <summary>
    /// Enlarges the small first buffer of an accepted socket. It also fixes the size of a buffer for a peer on this host, which does not
    /// need the megabytes of autotuning.
    /// </summary>
    private void SizeReceiveBuffer(bool isLocal)
    {
        Span<byte> value = stackalloc byte[sizeof(int)];
        if (!_socket.TryGetOption(SolSocket, SoReceiveBuffer, value))
        {
            return;
        }

        var current = BitConverter.ToInt32(value) / 2;
        var served = Math.Min(ServedSize(_budget), isLocal ? int.MaxValue : DefaultReceiveBuffer / 2);
        if (!_isDialed && current < served)
        {
            _socket.TrySetOption(SolSocket, SoReceiveBuffer, served);
            _socket.TrySetOption(SolTcp, TcpWindowClamp, 2 * served);
            _socket.TrySetOption(SolSocket, SoBufferLock, isLocal ? ReceiveBuffer.Locked : 0);
        }
        else if (isLocal)
        {
            var isSmall = current <= DefaultReceiveBuffer / 4;
            var size = isSmall ? current : _budget.InitialWindow(DefaultReceiveBuffer, divisor: 1024);
            _socket.TrySetOption(SolSocket, SoReceiveBuffer, size);
        }
    }
}
