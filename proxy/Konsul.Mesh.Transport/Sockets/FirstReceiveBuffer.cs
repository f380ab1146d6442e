using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Gives a socket a small receive buffer until it is read in bulk, because a peer can fill one before the proxy reacts.</summary>
/// <remarks>
/// Sizes are values of SO_RCVBUF, which the kernel doubles. A buffer below two loopback segments stalls the sender, unless it is set before
/// the handshake. Setting a size also turns autotuning off, which remote peers need. Where it cannot be turned on again (before Linux
/// 5.15), they keep the default.
/// </remarks>
[SupportedOSPlatform("linux")]
internal sealed class FirstReceiveBuffer(SocketStream socket, BufferBudget budget)
{
    private const int SolSocket = 1;
    private const int SoReceiveBuffer = 8;
    private const int SoBufferLock = 72;
    private const int SolTcp = 6;
    private const int TcpWindowClamp = 10;
    private const int KernelDefault = ReceiveBuffer.DefaultSize / 2;

    /// <summary>A peer on this host pays next to nothing for another round trip.</summary>
    private const int SmallestLocalSize = BufferBudget.MinChunk / 2;

    /// <summary>Null until it is first needed.</summary>
    private int? _size;

    /// <summary>The bytes by which its capacity has grown; negative once the socket has closed.</summary>
    private int _growth;

    private int Size => _size ??= ReadSize();

    /// <summary>Sets the size that accepted sockets inherit.</summary>
    public static void LimitListener(Socket listening, BufferBudget budget)
    {
        if (!budget.IsLimited)
        {
            return;
        }

        var isLoopback = listening.LocalEndPoint is IPEndPoint own && IPAddress.IsLoopback(own.Address);
        var size = FirstSize(budget, isLoopback);
        if (TryUnlock())
        {
            Libc.TrySetOption(listening.SafeHandle, SolSocket, SoReceiveBuffer, size);
            _ = TryUnlock();
        }
        else if (isLoopback)
        {
            Libc.TrySetOption(listening.SafeHandle, SolSocket, SoReceiveBuffer, size);
        }

        bool TryUnlock() => Libc.TrySetOption(listening.SafeHandle, SolSocket, SoBufferLock, 0);
    }

    /// <summary>A dialed socket starts small only if memory is short or sockets are many.</summary>
    public void OnConnecting()
    {
        var isShort = budget.Pressure >= Pressure.ShrinkBuffers || budget.HasManySockets;
        if (!isShort || socket.RemoteEndPoint is not IPEndPoint peer)
        {
            return;
        }

        var isLocal = IPAddress.IsLoopback(peer.Address) || LocalAddresses.Contains(peer.Address);
        if (isLocal || socket.TryGetOption(SolSocket, SoBufferLock, stackalloc byte[sizeof(int)]))
        {
            Set(FirstSize(budget, isLocal), isLocal);
        }
    }

    /// <summary>Ends the autotuning for a peer on this host, which does not need its megabytes.</summary>
    public void Lock()
    {
        var isSmall = Size < ServedSize(isLocal: true);
        _size = isSmall ? Size : budget.InitialWindow(ReceiveBuffer.DefaultSize, divisor: 1024);
        socket.TrySetOption(SolSocket, SoReceiveBuffer, Size);
    }

    /// <summary>Enlarges the buffer of a socket that is read in bulk. Without room, it gets at most the size of one read.</summary>
    /// <param name="isLink">A link is always read, so its buffer takes no room.</param>
    /// <returns>Its new capacity in bytes; 0 if it has not grown.</returns>
    public int Grow(bool isLocal, bool isLink)
    {
        if (Size >= ServedSize(isLocal))
        {
            return 0;
        }

        var hasRoom = isLink || (budget.Pressure == Pressure.None && MayAllGrowWithin(budget.Size / 3));
        var hasRoomForOneRead = MayAllGrowWithin(budget.Held - budget.Excess);
        var target = hasRoom ? ServedSize(isLocal) : hasRoomForOneRead ? BufferBudget.MinChunk : 0;
        if (Size < target)
        {
            // Autotuning may have enlarged it meanwhile.
            _size = ReadSize();
        }

        if (Size >= target)
        {
            return 0;
        }

        CountGrowth(isLink ? 0 : 2 * (target - Size));
        Set(target, isLocal);
        socket.TrySetOption(SolTcp, TcpWindowClamp, 2 * target);
        return 2 * target;
    }

    /// <summary>From any thread.</summary>
    public void OnClosed() => budget.AddEnlargement(-Math.Max(0, Interlocked.Exchange(ref _growth, int.MinValue)));

    private static int FirstSize(BufferBudget budget, bool isLocal) =>
        !budget.HasManySockets ? budget.InitialWindow(KernelDefault, divisor: 8192, minimum: BufferBudget.MinChunk)
        : isLocal ? SmallestLocalSize
        : BufferBudget.MinChunk;

    /// <summary>A buffer never shrinks again, and all of them can fill at the same moment.</summary>
    private bool MayAllGrowWithin(long bytes) => !budget.HasManySockets || budget.Enlargement + budget.Sockets.WakeReserve < bytes;

    private int ServedSize(bool isLocal) =>
        budget.InitialWindow(isLocal ? ReceiveBuffer.DefaultSize : KernelDefault, divisor: 2048, minimum: KernelDefault / 2);

    private void CountGrowth(int bytes)
    {
        var isOpen = Interlocked.Add(ref _growth, bytes) >= 0;
        budget.AddEnlargement(isOpen ? bytes : 0);
    }

    private void Set(int size, bool isLocal)
    {
        _size = size;
        socket.TrySetOption(SolSocket, SoReceiveBuffer, size);
        socket.TrySetOption(SolSocket, SoBufferLock, isLocal ? ReceiveBuffer.Locked : 0);
    }

    private int ReadSize()
    {
        Span<byte> value = stackalloc byte[sizeof(int)];
        return socket.TryGetOption(SolSocket, SoReceiveBuffer, value) ? BitConverter.ToInt32(value) / 2 : KernelDefault;
    }
}
