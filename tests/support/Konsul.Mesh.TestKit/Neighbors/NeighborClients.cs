using System.Net.Sockets;
using System.Text;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>
/// The clients beside the <see cref="Bystanders"/>. The seed decides their order and timing. Each behavior is bounded, and throws if a
/// call fails that would succeed on a direct connection.
/// </summary>
public sealed class NeighborClients(NeighborPorts ports, int seed, CancellationToken cancel)
{
    private const int Crowd = 900;
    private const int Rounds = 3;
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(2);
    private static readonly byte[] EmptyMessage = new byte[5];
    private readonly Random _random = new(seed);

    /// <summary>In the order of the seed.</summary>
    public (string Name, Func<Task> RunAsync)[] Behaviors()
    {
        (string, Func<Task>)[] behaviors =
        [
            ("reconnect to an event stream", ReconnectEventStreamsAsync),
            ("reconnect gRPC watches", ReconnectWatchesAsync),
            ("cancel gRPC watches", CancelWatchesAsync),
            ("stall", StallAsync),
            ("idle", IdleAsync),
            ("flood", new NeighborFloods(ports, _random.Next(), cancel).RunAsync),
        ];
        _random.Shuffle(behaviors);
        return behaviors;
    }

    private static Task<T[]> Many<T>(int count, Func<int, Task<T>> start) => Task.WhenAll(Enumerable.Range(0, count).Select(start));

    private async Task ReconnectEventStreamsAsync()
    {
        for (var round = 0; round < Rounds; round++)
        {
            using var client = ports.CreateHttpClient();
            Close(await Many(Crowd, _ => NeighborPorts.SendAsync(client, new(HttpMethod.Get, NeighborApp.Watch), cancel)));
        }
    }

    private async Task ReconnectWatchesAsync()
    {
        for (var round = 0; round < Rounds; round++)
        {
            var clients = Enumerable.Range(0, 30).Select(_ => ports.CreateGrpcClient()).ToArray();
            var watches = await Many(Crowd, i => WatchAsync(clients[i % clients.Length]));
            Close(clients);
            Close(watches);
        }
    }

    /// <summary>One client uses all its streams and cancels a part of them. It keeps its connection, and its other calls.</summary>
    private async Task CancelWatchesAsync()
    {
        const int Streams = 999;
        using var client = ports.CreateGrpcClient();
        var canceled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var slowCall = NeighborPorts.GrpcCall(NeighborApp.Echo, new StreamedMessages(async (stream, aborted) =>
        {
            await stream.WriteAsync(EmptyMessage, aborted);
            await stream.FlushAsync(aborted);
            await canceled.Task.WaitAsync(aborted);
            await stream.WriteAsync(EmptyMessage, aborted);
        }));
        using var response = await NeighborPorts.SendAsync(client, slowCall, cancel);
        var watches = await Many(Streams, _ => WatchAsync(client));

        Close(watches[^_random.Next(250, Streams)..]);
        canceled.SetResult();
        if ((await response.Content.ReadAsByteArrayAsync(cancel)).Length != 2 * EmptyMessage.Length)
        {
            throw new IOException("The call beside the canceled ones was cut off.");
        }

        Close(watches);
    }

    /// <summary>Downloads that their clients do not read, and uploads that their app does not read, in each protocol.</summary>
    private async Task StallAsync()
    {
        var count = _random.Next(40, 50);
        var upload = $"POST {NeighborApp.Watch} HTTP/1.1\r\nHost: app\r\nContent-Length: 1000000000\r\n\r\n";
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        using HttpClient http = ports.CreateHttpClient(), downloader = ports.CreateGrpcClient(), uploader = ports.CreateGrpcClient();
        IDisposable[] stalled =
        [
            .. await Many(count, _ => NeighborPorts.SendAsync(http, new(HttpMethod.Get, NeighborApp.Download), cancel)),
            .. await Many(count, _ => CallAsync(downloader, NeighborApp.Download, new ByteArrayContent(EmptyMessage))),
            .. await Many(count, _ => UploadAsync(ports.Http, upload)),
            .. await Many(count, _ => UploadAsync(ports.Tcp, "")),
            .. await Many(2, _ => CallAsync(uploader, NeighborApp.Watch, new StreamedMessages(FillAsync))),
        ];
        await Task.Delay(Linger, cancel);
        await stop.CancelAsync();
        Close(stalled);

        async Task<NetworkStream> UploadAsync(int port, string head)
        {
            var connection = await NeighborPorts.ConnectAsync(port, cancel);
            await connection.WriteAsync(Encoding.ASCII.GetBytes(head), cancel);
            _ = FillAsync(connection, stop.Token);
            return connection;
        }

        static async Task FillAsync(Stream stream, CancellationToken stopped)
        {
            var piece = new byte[64 * 1024];
            for (var i = 0; i < 1024; i++)
            {
                await stream.WriteAsync(piece, stopped);
            }
        }
    }

    /// <summary>TCP connections that have carried a byte, and HTTP connections without a request.</summary>
    private async Task IdleAsync()
    {
        List<NetworkStream> idle = [];
        while (idle.Count < 2 * Crowd)
        {
            idle.AddRange(await Many(30, async _ =>
            {
                var connection = await NeighborPorts.ConnectAsync(ports.Tcp, cancel);
                await connection.WriteAsync(EmptyMessage, cancel);
                await connection.ReadExactlyAsync(new byte[EmptyMessage.Length], cancel);
                return connection;
            }));
            idle.AddRange(await Many(30, _ => NeighborPorts.ConnectAsync(ports.Http, cancel)));
        }

        await Task.Delay(Linger, cancel);
        Close([.. idle]);
    }

    private Task<HttpResponseMessage> WatchAsync(HttpClient client) =>
        CallAsync(client, NeighborApp.Watch, new ByteArrayContent(EmptyMessage));

    private Task<HttpResponseMessage> CallAsync(HttpClient client, string method, HttpContent content) =>
        NeighborPorts.SendAsync(client, NeighborPorts.GrpcCall(method, content), cancel);

    private void Close(IDisposable[] clients)
    {
        var shuffled = clients.ToList().ToArray();
        _random.Shuffle(shuffled);
        Array.ForEach(shuffled, client => client.Dispose());
    }
}
