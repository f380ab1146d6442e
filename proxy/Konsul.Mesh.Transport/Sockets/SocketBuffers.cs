using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>
/// Sizes a socket's kernel buffers under a memory limit, since cgroup v2 charges them to the process. It does so once, when a transfer
/// begins. Data in flight and the autotuning towards other hosts are not limited, so long paths keep their throughput.
/// </summary>
/// <remarks>Sizes are values of SO_RCVBUF, which the kernel doubles. Options that a kernel lacks are skipped.</remarks>
[SupportedOSPlatform("linux")]
internal sealed class SocketBuffers : BufferHolder
{
    private const int SolSocket = 1;
    private const int SoReceiveBuffer = 8;
    private const int SoBufferLock = 72;
    private const int SolTcp = 6;
    private const int TcpWindowClamp = 10;
    private const int TcpNotSentLowWater = 25;

    /// <summary>The SO_BUF_LOCK that turns off the autotuning of the receive buffer.</summary>
    private const int Locked = 2;

    /// <summary>Half of Linux's initial size (tcp_rmem).</summary>
    private const int DefaultReceiveSize = 64 * 1024;

    /// <summary>The usual net.core.rmem_max. A peer on this host does not need the megabytes that autotuning would give it.</summary>
    private const int LocalReceiveSize = 208 * 1024;

    private const int MaxUnsent = 256 * 1024;

    /// <summary>A connection that carries less never pays for an option.</summary>
    private const int SizedAfter = 32 * 1024;

    private readonly SocketStream _socket;
    private readonly BufferBudget _budget;
    private int _transferred;
    private volatile bool _isClosed;

    public SocketBuffers(SocketStream socket, BufferBudget budget)
    {
        (_socket, _budget) = (socket, budget);
        budget.AddSockets(1);
    }

    /// <summary>Whether it carries a kmux link, which is always read, and whose streams hold the data instead.</summary>
    public bool IsLink { get; set; }

    private protected override bool MayHoldData => !_isClosed && !IsLink;

    /// <summary>Sets the size that accepted sockets inherit. Clients fill those in the backlog before the proxy can react.</summary>
    public static void SizeListener(Socket listening, bool isSmall)
    {
        var isLoopback = listening.LocalEndPoint is IPEndPoint own && IPAddress.IsLoopback(own.Address);
        SetFirstSize(listening.SafeHandle, isSmall ? BufferBudget.SmallChunk : DefaultReceiveSize, isLoopback);
    }

    /// <summary>A buffer below two loopback segments stalls the sender, unless it is set before the handshake.</summary>
    public void OnConnecting()
    {
        if (_budget.SavesMemory && _socket.RemoteEndPoint is IPEndPoint peer)
        {
            SetFirstSize(_socket.Handle, BufferBudget.SmallChunk, IPAddress.IsLoopback(peer.Address));
        }
    }

    /// <summary>Called with the result of each read and write.</summary>
    public void OnTransferred(int count)
    {
        if (count <= 0 || IsLink)
        {
            return;
        }

        MarkProgress();
        if (count >= BufferHolders.MinBytes / 2)
        {
            Track(_budget);
            if (_transferred < SizedAfter && (_transferred += count) >= SizedAfter)
            {
                SizeForTransfer();
            }
        }
    }

    public void OnClosed()
    {
        _isClosed = true;
        _budget.AddSockets(-1);
    }

    internal override int Measure() => _isClosed ? 0 : KernelMemory.Of(_socket).Total;

    internal override bool TryReset()
    {
        _socket.Shed();
        return true;
    }

    /// <summary>A size turns autotuning off. Where it cannot be turned on again (before Linux 5.15), only loopback gets one.</summary>
    private static void SetFirstSize(SafeHandle socket, int size, bool isLoopback)
    {
        if (TryUnlock() || isLoopback)
        {
            Libc.TrySetOption(socket, SolSocket, SoReceiveBuffer, size);
            _ = TryUnlock();
        }

        bool TryUnlock() => Libc.TrySetOption(socket, SolSocket, SoBufferLock, 0);
    }

    private void SizeForTransfer()
    {
        var isSmall = _budget.SavesMemory;
        _socket.TrySetOption(SolTcp, TcpNotSentLowWater, isSmall ? BufferBudget.SmallChunk : MaxUnsent);
        var isLocal = _socket is not { RemoteEndPoint: IPEndPoint peer, LocalEndPoint: IPEndPoint own }
            || IPAddress.IsLoopback(own.Address) || own.Address.Equals(peer.Address);
        if (isLocal && isSmall)
        {
            _socket.TrySetOption(SolSocket, SoBufferLock, Locked);
        }
        else if (isLocal)
        {
            _socket.TrySetOption(SolSocket, SoReceiveBuffer, LocalReceiveSize);
            _socket.TrySetOption(SolTcp, TcpWindowClamp, 2 * LocalReceiveSize);
        }
    }
}
