using System.Collections.Concurrent;
using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Bench.Relay;

/// <summary>
/// Latency that TCP itself sees, for a process in its own network namespace. A TUN device returns each packet late and with its addresses
/// swapped, so a connection to <see cref="Remote"/> reaches the same port of <see cref="Local"/>. Many virtual machines' kernels have TUN
/// but no netem. It lasts until the process exits.
/// </summary>
internal static unsafe partial class PacketDelay
{
    public const string Local = "192.0.2.1";
    public const string Remote = "192.0.2.2";
    private const string Device = "wan0";
    private const nuint SetInterface = 0x400454CA;
    private const nuint SetOffload = 0x400454D0;

    /// <summary>IFF_TUN | IFF_NO_PI | IFF_VNET_HDR.</summary>
    private const ushort InterfaceFlags = 0x0001 | 0x1000 | 0x4000;

    /// <summary>TUN_F_CSUM | TUN_F_TSO4: segments stay merged, as with a real network card's offloads.</summary>
    private const nint Offloads = 0x01 | 0x02;

    /// <summary>After struct virtio_net_hdr and the first 12 bytes of the IPv4 header.</summary>
    private const int AddressesAt = 10 + 12;

    /// <summary>The arguments of <c>ip</c> that complete the setup after <see cref="Start"/>.</summary>
    public static IEnumerable<string> Setup =>
        ["link set lo up", $"address add {Local} peer {Remote} dev {Device}", $"link set {Device} txqueuelen 10000 up"];

    public static void Start(TimeSpan roundTrip, TimeProvider time)
    {
        var device = File.OpenHandle("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var request = stackalloc byte[40];
        Encoding.ASCII.GetBytes(Device, new Span<byte>(request, 16));
        *(ushort*)(request + 16) = InterfaceFlags;
        if (Control(device, SetInterface, (nint)request) < 0 || Control(device, SetOffload, Offloads) < 0)
        {
            throw new BenchException($"cannot create a TUN device: {new Win32Exception(Marshal.GetLastPInvokeError()).Message}");
        }

        var packets = new BlockingCollection<(long Received, byte[] Buffer, int Length)>();
        var free = new ConcurrentStack<byte[]>();
        new Thread(Receive) { IsBackground = true }.Start();
        new Thread(Deliver) { IsBackground = true }.Start();

        void Receive()
        {
            while (true)
            {
                var buffer = free.TryPop(out var reused) ? reused : GC.AllocateUninitializedArray<byte>(66 * 1024, pinned: true);
                var length = (int)Read(device, buffer, buffer.Length);
                packets.Add((time.GetTimestamp(), buffer, length));
            }
        }

        void Deliver()
        {
            foreach (var (received, buffer, length) in packets.GetConsumingEnumerable())
            {
                if ((roundTrip / 2) - time.GetElapsedTime(received) is { Ticks: > 0 } wait)
                {
                    _ = Sleep((uint)wait.TotalMicroseconds);
                }

                // Swapping leaves the checksums valid.
                if (length > AddressesAt + 8 && buffer[10] >> 4 == 4)
                {
                    MemoryMarshal.Cast<byte, uint>(buffer.AsSpan(AddressesAt, 8)).Reverse();
                    _ = Write(device, buffer, length);
                }

                free.Push(buffer);
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(SafeFileHandle device, nuint request, nint argument);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(SafeFileHandle device, Span<byte> buffer, nint length);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeFileHandle device, ReadOnlySpan<byte> buffer, nint length);

    [LibraryImport("libc", EntryPoint = "usleep")]
    private static partial int Sleep(uint microseconds);
}
