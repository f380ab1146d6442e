using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.TestKit.Network;

/// <summary>A TUN device with offloads, so that segments stay merged as with a real network card. It lasts until it is disposed.</summary>
public sealed unsafe partial class TunDevice : IDisposable
{
    /// <summary>Each packet follows a struct virtio_net_hdr.</summary>
    public const int HeaderLength = 10;

    public const int MaxLength = 66 * 1024;

    private const nuint SetInterface = 0x400454CA;
    private const nuint SetOffload = 0x400454D0;

    /// <summary>IFF_TUN | IFF_NO_PI | IFF_VNET_HDR.</summary>
    private const ushort InterfaceFlags = 0x0001 | 0x1000 | 0x4000;

    /// <summary>TUN_F_CSUM | TUN_F_TSO4.</summary>
    private const nint Offloads = 0x01 | 0x02;

    private readonly SafeFileHandle _handle = File.OpenHandle("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);

    /// <exception cref="IOException">The kernel refuses.</exception>
    public TunDevice(string name)
    {
        var request = stackalloc byte[40];
        Encoding.ASCII.GetBytes(name, new Span<byte>(request, 15));
        *(ushort*)(request + 16) = InterfaceFlags;
        if (Control(_handle, SetInterface, (nint)request) < 0 || Control(_handle, SetOffload, Offloads) < 0)
            throw new IOException($"cannot create a TUN device: {new Win32Exception(Marshal.GetLastPInvokeError()).Message}");
    }

    /// <summary>Blocks until a packet arrives.</summary>
    /// <returns>Its length; negative once the device has been deleted.</returns>
    public int Receive(Span<byte> buffer)
    {
        const int Interrupted = 4;
        while (true)
        {
            if (Read(_handle, buffer, buffer.Length) is var length && (length >= 0 || Marshal.GetLastPInvokeError() != Interrupted))
                return (int)length;
        }
    }

    public void Send(ReadOnlySpan<byte> packet) => _ = Write(_handle, packet, packet.Length);

    public void Dispose() => _handle.Dispose();

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(SafeFileHandle device, nuint request, nint argument);

    [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
    private static partial nint Read(SafeFileHandle device, Span<byte> buffer, nint length);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeFileHandle device, ReadOnlySpan<byte> buffer, nint length);
}
