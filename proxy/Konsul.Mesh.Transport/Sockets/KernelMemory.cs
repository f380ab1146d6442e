using System.Runtime.InteropServices;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>What the kernel holds for a socket, in bytes. All are zero once it has closed.</summary>
/// <param name="Total">Its unread and its unacknowledged data, and the rest of their pages.</param>
internal readonly record struct KernelMemory(int Unread, int Total)
{
    private const int SolSocket = 1;
    private const int SoMemoryInfo = 55;

    public static KernelMemory Of(SocketStream socket)
    {
        // SK_MEMINFO_RMEM_ALLOC, FWD_ALLOC and WMEM_QUEUED of sock_diag(7).
        Span<int> info = stackalloc int[6];
        if (!socket.TryGetOption(SolSocket, SoMemoryInfo, MemoryMarshal.AsBytes(info)))
        {
            return default;
        }

        var (unread, restOfPages, unacknowledged) = (info[0], info[4], info[5]);
        var data = unread + unacknowledged;
        return new KernelMemory(unread, data > 0 ? data + restOfPages : 0);
    }
}
