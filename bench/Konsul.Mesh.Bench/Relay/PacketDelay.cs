using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Bench.Relay;

/// <summary>
/// Latency that TCP itself sees, for a process in its own network namespace. A TUN device returns each packet late and with its addresses
/// swapped, so a connection to <see cref="Remote"/> reaches the same port of <see cref="Local"/>. Many virtual machines' kernels have TUN
/// but no netem. It lasts until the process exits.
/// </summary>
internal static partial class PacketDelay
{
    public const string Local = "192.0.2.1";
    public const string Remote = "192.0.2.2";
    private const string Device = "wan0";

    /// <summary>After struct virtio_net_hdr and the first 12 bytes of the IPv4 header.</summary>
    private const int AddressesAt = TunDevice.HeaderLength + 12;

    /// <summary>The arguments of <c>ip</c> that complete the setup after <see cref="Start"/>.</summary>
    public static IEnumerable<string> Setup =>
        ["link set lo up", $"address add {Local} peer {Remote} dev {Device}", $"link set {Device} txqueuelen 10000 up"];

    public static void Start(TimeSpan roundTrip, TimeProvider time)
    {
        var device = new TunDevice(Device);
        var packets = new BlockingCollection<(long Received, byte[] Buffer, int Length)>();
        var free = new ConcurrentStack<byte[]>();
        new Thread(Receive) { IsBackground = true }.Start();
        new Thread(Deliver) { IsBackground = true }.Start();

        void Receive()
        {
            while (true)
            {
                var buffer = free.TryPop(out var reused) ? reused : GC.AllocateUninitializedArray<byte>(TunDevice.MaxLength, pinned: true);
                var length = device.Receive(buffer);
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
                if (length > AddressesAt + 8 && buffer[TunDevice.HeaderLength] >> 4 == 4)
                {
                    MemoryMarshal.Cast<byte, uint>(buffer.AsSpan(AddressesAt, 8)).Reverse();
                    device.Send(buffer.AsSpan(0, length));
                }

                free.Push(buffer);
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "usleep")]
    private static partial int Sleep(uint microseconds);
}
