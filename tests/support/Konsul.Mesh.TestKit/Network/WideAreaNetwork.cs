using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics;

namespace Konsul.Mesh.TestKit.Network;

/// <summary>
/// Replaces the direct links between network namespaces by a router in this process, which delays every packet and lets only TCP to and
/// from some ports pass. Many virtual machines' kernels have TUN but no netem. The test still reaches every site directly.
/// </summary>
public sealed class WideAreaNetwork : IAsyncDisposable
{
    private const int Ip = TunDevice.HeaderLength;

    private readonly NetworkNamespaces _network;
    private readonly int[] _openPorts;
    private readonly List<TunDevice> _devices = [];
    private readonly List<Task> _receivers = [];
    private readonly Dictionary<Link, Path> _paths = [];
    private volatile (int Site, int? Port)[] _silent = [];

    private WideAreaNetwork(NetworkNamespaces network, int[] openPorts) => (_network, _openPorts) = (network, openPorts);

    public static string AddressOf(int site) => $"198.51.100.{site + 1}";

    public static async Task<WideAreaNetwork> CreateAsync(NetworkNamespaces network, Func<Link, TimeSpan> roundTrip, params int[] openPorts)
    {
        var (wan, sites) = (new WideAreaNetwork(network, openPorts), Enumerable.Range(0, network.Sites.Count).ToList());
        var links = sites.SelectMany(from => sites.Where(to => to != from).Select(to => new Link(from, to))).ToList();
        await network.CutAsync(links);
        foreach (var site in sites)
        {
            var name = wan.DeviceName(site);
            wan._devices.Add(new TunDevice(name));
            await NetworkNamespaces.OutputAsync("ip", ["link", "set", name, "netns", network.Namespace(site)]);
            await wan.IpAsync(site, $"address add {AddressOf(site)}/24 dev {name}\nlink set {name} txqueuelen 10000 up\n");
        }

        links.ForEach(link => wan._paths[link] = new Path(wan._devices[link.To], roundTrip(link) / 2));
        wan._receivers.AddRange(sites.Select(site => OnThread(() => wan.Route(site))));
        return wan;
    }

    /// <summary>Gives a site further addresses, which other sites cannot reach and may have too.</summary>
    public Task AddLocalSubnetAsync(int site, string subnet) => IpAsync(site, $"address add {subnet} dev lo\n");

    /// <summary>Drops the packets to and from one port of a site, or all of the site's, until <see cref="Heal"/>.</summary>
    public void Silence(int site, int? port = null) => _silent = [.. _silent, (site, port)];

    public void Heal() => _silent = [];

    public async ValueTask DisposeAsync()
    {
        // Deleting a device ends the read that waits on it.
        foreach (var site in Enumerable.Range(0, _devices.Count))
            await IpAsync(site, $"link delete {DeviceName(site)}\n");
        await Task.WhenAll(_receivers);
        await Task.WhenAll(_paths.Values.Select(path => path.CloseAsync()));
        _devices.ForEach(device => device.Dispose());
    }

    private static Task OnThread(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private string DeviceName(int site) => $"kmw{_network.Name}{site}";

    private Task<string> IpAsync(int site, string commands) =>
        NetworkNamespaces.OutputAsync("ip", ["-n", _network.Namespace(site), "-batch", "-"], commands);

    private void Route(int from)
    {
        const byte Tcp = 6;
        var buffer = new byte[TunDevice.MaxLength];
        for (int length; (length = _devices[from].Receive(buffer)) >= 0;)
        {
            var packet = buffer.AsSpan(Ip, length - Ip);
            if (packet[0] >> 4 != 4 || packet[9] != Tcp || !_paths.TryGetValue(new Link(from, packet[19] - 1), out var path))
                continue;
            var segment = packet[((packet[0] & 15) * 4)..];
            int to = packet[19] - 1, source = BinaryPrimitives.ReadUInt16BigEndian(segment);
            int destination = BinaryPrimitives.ReadUInt16BigEndian(segment[2..]);
            var isSilent = Array.Exists(
                _silent, s => (s.Site == from && (s.Port ?? source) == source) || (s.Site == to && (s.Port ?? destination) == destination));
            if (!isSilent && (_openPorts.Contains(destination) || _openPorts.Contains(source)))
                path.Send(buffer[..length]);
        }
    }

    /// <summary>One direction between two sites.</summary>
    private sealed class Path
    {
        private readonly BlockingCollection<(long Sent, byte[] Packet)> _packets;
        private readonly Task _delivering;

        public Path(TunDevice receiver, TimeSpan delay)
        {
            var packets = _packets = [];
            _delivering = OnThread(() =>
            {
                using (packets)
                {
                    foreach (var (sent, packet) in packets.GetConsumingEnumerable())
                    {
                        // This is the link's latency. A thread of its own keeps packets in order and off the thread pool.
                        if (delay - Stopwatch.GetElapsedTime(sent) is { Ticks: > 0 } wait)
                            Thread.Sleep((int)Math.Ceiling(wait.TotalMilliseconds));
                        receiver.Send(packet);
                    }
                }
            });
        }

        public void Send(byte[] packet) => _packets.Add((Stopwatch.GetTimestamp(), packet));

        public Task CloseAsync()
        {
            _packets.CompleteAdding();
            return _delivering;
        }
    }
}
