using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Konsul.Mesh.Proxy.Sidecar.Restart;

/// <summary>
/// Whole messages over a Unix socket (SOCK_SEQPACKET), each a short text and at most one socket (SCM_RIGHTS, unix(7)), which .NET does not offer.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed partial class DescriptorChannel(Socket socket) : IDisposable
{
    /// <summary>In bytes. Listener names are addresses or upstream names.</summary>
    private const int MaxText = 1024;

    public static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Seqpacket, ProtocolType.Unspecified);

    /// <param name="text">Not empty.</param>
    /// <param name="attached">Stays open here.</param>
    /// <exception cref="IOException">The other side is gone.</exception>
    public unsafe void Send(string text, Socket? attached = null)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length, MaxText);
        var rights = new Rights((int)(attached?.Handle ?? -1));
        fixed (byte* start = bytes)
        {
            var part = new Part { Start = start, Length = (nuint)bytes.Length };
            var message = new Message { Parts = &part, PartCount = 1 };
            if (attached is not null)
            {
                message.Control = &rights;
                message.ControlLength = (nuint)sizeof(Rights);
            }

            Check(SendMessage(socket.SafeHandle, &message, 0));
        }
    }

    /// <returns>Null when the peer has closed the connection.</returns>
    /// <exception cref="IOException">The connection failed.</exception>
    public async Task<(string Text, Socket? Attached)?> ReceiveAsync(CancellationToken cancellation)
    {
        try
        {
            // Wait with a peek, which leaves the message and its descriptor for recvmsg.
            return await socket.ReceiveAsync(new byte[1], SocketFlags.Peek, cancellation) == 0 ? null : Receive();
        }
        catch (SocketException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    public void Dispose() => socket.Dispose();

    private unsafe (string Text, Socket? Attached) Receive()
    {
        var bytes = stackalloc byte[MaxText];
        var rights = default(Rights);
        var part = new Part { Start = bytes, Length = MaxText };
        var message = new Message { Parts = &part, PartCount = 1, Control = &rights, ControlLength = (nuint)sizeof(Rights) };
        var length = (int)Check(ReceiveMessage(socket.SafeHandle, &message, 0));
        return (
            Encoding.UTF8.GetString(bytes, length),
            message.ControlLength > 0 && rights.IsValid ? new Socket(new SafeSocketHandle(rights.Descriptor, ownsHandle: true)) : null);
    }

    private static nint Check(nint result) => result >= 0 ? result : throw new IOException(Marshal.GetLastPInvokeErrorMessage());

    [LibraryImport("libc", EntryPoint = "sendmsg", SetLastError = true)]
    private static unsafe partial nint SendMessage(SafeHandle socket, Message* message, int flags);

    [LibraryImport("libc", EntryPoint = "recvmsg", SetLastError = true)]
    private static unsafe partial nint ReceiveMessage(SafeHandle socket, Message* message, int flags);

    /// <summary>struct iovec.</summary>
    private unsafe struct Part
    {
        public byte* Start;
        public nuint Length;
    }

    /// <summary>struct msghdr on 64-bit Linux.</summary>
    private unsafe struct Message
    {
        public void* Name;
        public nuint NameLength;
        public Part* Parts;
        public nuint PartCount;
        public void* Control;
        public nuint ControlLength;
        public nint Flags;
    }

    /// <summary>struct cmsghdr on 64-bit Linux with one descriptor, and the padding that the kernel counts.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 24)]
    private readonly struct Rights(int descriptor)
    {
        private const int LevelSocket = 1;
        private const int TypeRights = 1;
        private readonly nuint _length = 20;
        private readonly int _level = LevelSocket;
        private readonly int _type = TypeRights;

        public readonly int Descriptor = descriptor;

        public bool IsValid => _length == 20 && _level == LevelSocket && _type == TypeRights;
    }
}
