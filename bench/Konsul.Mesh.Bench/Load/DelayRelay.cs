using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Konsul.Mesh.Bench.Load;

/// <summary>A TCP relay that adds latency in both directions without limiting bandwidth.</summary>
internal sealed class DelayRelay(TimeSpan roundTrip, TimeProvider time)
{
    private long _lastDelivery = time.GetTimestamp();

    public TimeSpan IdleTime => time.GetElapsedTime(Volatile.Read(ref _lastDelivery));

    public async Task RunAsync(TcpListener listener, int port, CancellationToken cancel)
    {
        while (true)
        {
            _ = RelayAsync(await listener.AcceptTcpClientAsync(cancel));
        }

        async Task RelayAsync(TcpClient client)
        {
            using var near = client;
            using var far = new TcpClient();
            await far.ConnectAsync(IPAddress.Loopback, port, cancel);
            near.NoDelay = far.NoDelay = true;
            await Task.WhenAny(CopyAsync(near.GetStream(), far.GetStream()), CopyAsync(far.GetStream(), near.GetStream()));
        }

        async Task CopyAsync(Stream from, Stream to)
        {
            var queue = Channel.CreateUnbounded<(long Received, byte[] Bytes)>();
            _ = DeliverAsync(queue.Reader, to);
            var buffer = new byte[64 * 1024];
            while (await from.ReadAsync(buffer, cancel) is > 0 and var count)
            {
                queue.Writer.TryWrite((time.GetTimestamp(), buffer[..count]));
            }
        }

        async Task DeliverAsync(ChannelReader<(long Received, byte[] Bytes)> queue, Stream to)
        {
            await foreach (var (received, bytes) in queue.ReadAllAsync(cancel))
            {
                if ((roundTrip / 2) - time.GetElapsedTime(received) is { Ticks: > 0 } wait)
                {
                    await Task.Delay(wait, time, cancel);
                }

                await to.WriteAsync(bytes, cancel);
                Volatile.Write(ref _lastDelivery, time.GetTimestamp());
            }
        }
    }
}
