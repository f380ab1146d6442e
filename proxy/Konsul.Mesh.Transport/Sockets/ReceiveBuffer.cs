using System.Runtime.Versioning;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Keeps the receive buffer of a socket to another host within its share of the budget.</summary>
/// <remarks>
/// The kernel's autotuning grows the buffer of a fast transfer to megabytes and never shrinks it. The peer can fill it at any later time,
/// faster than the monitor samples, so its capacity has to be bounded while it is still empty:
/// <list type="number">
/// <item>Capacity above <see cref="DefaultSize"/> counts against <see cref="BufferBudget.ReceiveAllowance"/>.</item>
/// <item>A socket's share is half of what the others leave, so the largest buffers shrink when sockets compete.</item>
/// <item>Idle sockets have no share while over half of the allowance is taken.</item>
/// <item>A buffer above its share is capped. It gets its size and its autotuning back once the share allows.</item>
/// </list>
/// </remarks>
[SupportedOSPlatform("linux")]
internal sealed class ReceiveBuffer(SocketStream socket, BufferBudget budget)
{
    /// <summary>Linux's initial size (tcp_rmem), below which no buffer is capped.</summary>
    public const int DefaultSize = 128 * 1024;

    /// <summary>The SO_BUF_LOCK that turns off the autotuning of the receive buffer.</summary>
    public const int Locked = 2;

    private const int SolSocket = 1;
    private const int SoReceiveBuffer = 8;
    private const int SoReceiveLowWater = 18;
    private const int SoBufferLock = 72;

    private readonly Lock _lock = new();
    private long _countedGrowth;

    /// <summary>The size that it is held to; null while the kernel decides.</summary>
    private int? _cap;

    /// <summary>The size that autotuning had reached before the cap.</summary>
    private int _tunedSize;

    /// <summary>Whether growth is stopped because unread data has piled up while the budget is constrained.</summary>
    private bool _isFrozen;

    private bool _isClosed;

    /// <summary>Whether the socket is read even while its consumers stall. Its buffer then stays empty, and needs no share.</summary>
    public bool IsAlwaysRead { get; set; }

    /// <summary>Called with each sample of the socket.</summary>
    /// <param name="unread">Bytes in the buffer.</param>
    /// <param name="capacity">The buffer's size in bytes.</param>
    /// <param name="isIdle">Whether the socket has stopped transferring data.</param>
    public void Adjust(int unread, int capacity, bool isIdle)
    {
        lock (_lock)
        {
            if (_isClosed)
            {
                return;
            }

            var freezes = budget.Pressure >= Pressure.ShrinkBuffers && (_isFrozen || unread > capacity / 2);
            if (freezes != _isFrozen)
            {
                _isFrozen = freezes;
                UpdateAutotuning();
            }

            if (!IsAlwaysRead)
            {
                var fitted = FitToShare(capacity, Share(isIdle));
                Count(Math.Max(fitted, unread));
            }
        }
    }

    public void OnClosed()
    {
        lock (_lock)
        {
            _isClosed = true;
            Count(0);
        }
    }

    private int Share(bool isIdle)
    {
        var allowance = budget.ReceiveAllowance;
        var taken = budget.ReceiveGrowth;
        if (isIdle && taken > allowance / 2)
        {
            return DefaultSize;
        }

        var leftByOthers = allowance - (taken - _countedGrowth);
        return (int)Math.Clamp(DefaultSize + (leftByOthers / 2), DefaultSize, int.MaxValue);
    }

    /// <summary>Ignores small differences, since the shares of competing sockets change with every sample.</summary>
    /// <returns>The capacity afterwards.</returns>
    private int FitToShare(int capacity, int share)
    {
        var size = _cap ?? capacity;
        if (size - share > share / 4 && CanLock())
        {
            _tunedSize = _cap is null ? capacity : _tunedSize;
            _cap = share;

            // The kernel doubles the value.
            socket.TrySetOption(SolSocket, SoReceiveBuffer, DefaultSize / 2);
            return GrowTo(share);
        }

        if (_cap is not null && share >= _tunedSize)
        {
            _cap = null;
            return GrowTo(_tunedSize);
        }

        if (_cap is not null && share / 2 >= size)
        {
            _cap = share;
            return GrowTo(share);
        }

        return capacity;
    }

    /// <summary>
    /// SO_RCVBUF cannot exceed net.core.rmem_max, usually 208 KiB, and autotuning does not repeat a growth. But the kernel enlarges an
    /// unlocked buffer to fit SO_RCVLOWAT, which takes up to twice that many bytes.
    /// </summary>
    /// <returns>The capacity afterwards.</returns>
    private int GrowTo(int size)
    {
        if (size > DefaultSize)
        {
            socket.TrySetOption(SolSocket, SoBufferLock, 0);
            socket.TrySetOption(SolSocket, SoReceiveLowWater, size / 2);
            socket.TrySetOption(SolSocket, SoReceiveLowWater, 1);
        }

        UpdateAutotuning();
        Span<byte> capacity = stackalloc byte[sizeof(int)];
        return socket.TryGetOption(SolSocket, SoReceiveBuffer, capacity) ? BitConverter.ToInt32(capacity) : 0;
    }

    /// <summary>Before Linux 5.15, a cap could never be lifted.</summary>
    private bool CanLock() => socket.TryGetOption(SolSocket, SoBufferLock, stackalloc byte[sizeof(int)]);

    private void UpdateAutotuning() => socket.TrySetOption(SolSocket, SoBufferLock, _isFrozen || _cap is not null ? Locked : 0);

    private void Count(int size)
    {
        var growth = Math.Max(0, size - DefaultSize);
        budget.AddReceiveGrowth(growth - _countedGrowth);
        _countedGrowth = growth;
    }
}
