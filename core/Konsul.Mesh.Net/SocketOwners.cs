using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Net;

/// <summary>
/// Asks the kernel which user owns a TCP socket of this network namespace, with sock_diag(7). It needs no privilege. Each question names
/// one socket, so its cost does not grow with the number of sockets. Thread-safe.
/// </summary>
[SupportedOSPlatform("linux")]
public static partial class SocketOwners
{
    private const int Netlink = 16;
    private const int DatagramCloseOnExec = 2 | 0x80000;
    private const int SockDiag = 4;
    private const int DontWait = 0x40;
    private const ushort ByFamily = 20;
    private const ushort IsRequest = 1;
    private const byte Inet = 2;
    private const byte Inet6 = 10;
    private const byte Listening = 10;
    private const int LoopbackInterface = 1;

    /// <summary>The sizes of nlmsghdr, and of that header with an inet_diag_req_v2.</summary>
    private const int HeaderBytes = 16;
    private const int RequestBytes = 72;

    /// <summary>Offsets in inet_diag_msg.</summary>
    private const int StateOffset = 1;
    private const int UserOffset = 64;
    private const int InodeOffset = 68;

    private static readonly Lock Gate = new();
    private static SafeFileHandle? _kernel;

    /// <summary>The user whose socket is connected from one end to the other.</summary>
    /// <param name="dialed">The address that the client asked for, before any NAT.</param>
    /// <returns>Null for a client on another host, and for one that has closed its socket.</returns>
    public static uint? OfClient(IPEndPoint client, IPEndPoint dialed) =>
        Find(client, dialed) is { IsListening: false } socket ? socket.User : null;

    /// <summary>The ID of the user who owns the listening socket for an address; null if there is no such socket.</summary>
    public static uint? OfListener(IPEndPoint address)
    {
        // Where it finds no connection, the kernel answers with the listener.
        var nobody = new IPEndPoint(address.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, 0);
        return Find(address, nobody) is { IsListening: true } socket ? socket.User : null;
    }

    private static (uint User, bool IsListening)? Find(IPEndPoint local, IPEndPoint remote)
    {
        Span<byte> request = stackalloc byte[RequestBytes];
        Span<byte> response = stackalloc byte[512];
        WriteRequest(request, local, remote);
        var length = Exchange(request, response);
        if (length < HeaderBytes + InodeOffset + sizeof(uint) || MemoryMarshal.Read<ushort>(response[4..]) != ByFamily)
            return null;

        // An inode of 0 marks a closed socket, as in TIME_WAIT. Its user ID then reads as 0 (root), whoever opened it.
        var message = response[HeaderBytes..];
        if (MemoryMarshal.Read<uint>(message[InodeOffset..]) == 0)
            return null;
        return (MemoryMarshal.Read<uint>(message[UserOffset..]), message[StateOffset] == Listening);
    }

    private static void WriteRequest(Span<byte> request, IPEndPoint local, IPEndPoint remote)
    {
        request.Clear();
        MemoryMarshal.Write(request, RequestBytes);
        MemoryMarshal.Write(request[4..], ByFamily);
        MemoryMarshal.Write(request[6..], IsRequest);

        // The kernel files a dual-stack socket that is connected over IPv4 under its IPv4 addresses.
        var (localAddress, remoteAddress) = (Unmapped(local.Address), Unmapped(remote.Address));
        var query = request[HeaderBytes..];
        query[0] = localAddress.AddressFamily == AddressFamily.InterNetwork ? Inet : Inet6;
        query[1] = (byte)ProtocolType.Tcp;
        var everyState = query[4..8];
        everyState.Fill(byte.MaxValue);

        var socketId = query[8..];
        BinaryPrimitives.WriteUInt16BigEndian(socketId, (ushort)local.Port);
        BinaryPrimitives.WriteUInt16BigEndian(socketId[2..], (ushort)remote.Port);
        localAddress.TryWriteBytes(socketId[4..], out _);
        remoteAddress.TryWriteBytes(socketId[20..], out _);
        MemoryMarshal.Write(socketId[36..], LoopbackInterface);
        var noCookie = socketId[40..48];
        noCookie.Fill(byte.MaxValue);
    }

    private static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <returns>The length of the response; negative if the kernel cannot be asked.</returns>
    private static nint Exchange(ReadOnlySpan<byte> request, Span<byte> response)
    {
        lock (Gate)
        {
            if (_kernel is null && Open(Netlink, DatagramCloseOnExec, SockDiag) is >= 0 and var descriptor)
                _kernel = new SafeFileHandle(descriptor, ownsHandle: true);

            // The kernel has queued its one response by the time that send returns.
            return _kernel is null || Send(_kernel, request, request.Length, 0) < 0
                ? -1
                : Receive(_kernel, response, response.Length, DontWait);
        }
    }

    [LibraryImport("libc", EntryPoint = "socket")]
    private static partial int Open(int family, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "send")]
    private static partial nint Send(SafeFileHandle socket, ReadOnlySpan<byte> bytes, nint length, int flags);

    [LibraryImport("libc", EntryPoint = "recv")]
    private static partial nint Receive(SafeFileHandle socket, Span<byte> bytes, nint length, int flags);
}
