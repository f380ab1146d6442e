using System.Net.WebSockets;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>WebSocket connections that stay open for the whole sample. One message of 100 bytes and its echo count as a request.</summary>
internal sealed record WebSocketWorkload(string Name, int Connections) : Workload(Name)
{
    private static readonly byte[] Message = AppData.Json(100);

    public override async Task<WorkloadResult> RunAsync(
        ProxyPair pair, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(duration + TimeSpan.FromSeconds(20));
        var address = new UriBuilder(pair.Address(GrpcApp.WebSocketPath)) { Scheme = "ws" }.Uri;
        try
        {
            var connections = Enumerable.Range(0, Connections).Select(_ => EchoAsync(address, duration, time, deadline.Token));
            var latencies = await Task.WhenAll(connections);
            return WorkloadResult.Of([.. latencies.SelectMany(own => own)], duration);
        }
        catch (WebSocketException e)
        {
            throw new BenchException($"a WebSocket failed: {e.Message}");
        }
    }

    /// <returns>The microseconds that each round trip took.</returns>
    private static async Task<List<double>> EchoAsync(Uri address, TimeSpan duration, TimeProvider time, CancellationToken cancel)
    {
        using var socket = new ClientWebSocket { Options = { Proxy = null } };
        await socket.ConnectAsync(address, cancel);
        var (took, echo, started) = (new List<double>(), new byte[Message.Length], time.GetTimestamp());
        for (var now = started; time.GetElapsedTime(started, now) < duration; now = time.GetTimestamp())
        {
            await socket.SendAsync(Message.AsMemory(), WebSocketMessageType.Text, endOfMessage: true, cancel);
            var received = await socket.ReceiveAsync(echo.AsMemory(), cancel);
            if (!echo.AsSpan(0, received.Count).SequenceEqual(Message))
            {
                throw new BenchException("a WebSocket message came back changed");
            }

            took.Add(time.GetElapsedTime(now).TotalMicroseconds);
        }

        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, cancel);
        return took;
    }
}
