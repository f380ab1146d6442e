using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Bench.Control;

/// <summary>A loopback TCP relay that counts the bytes of both directions.</summary>
internal sealed class CountingRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private long _bytes;

    public CountingRelay(int targetPort)
    {
        _listener.Start();
        _ = AcceptAsync(targetPort, _stop.Token);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public long Bytes => Interlocked.Read(ref _bytes);

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
    }

    private async Task AcceptAsync(int targetPort, CancellationToken cancel)
    {
        while (true)
            _ = RelayAsync(await _listener.AcceptSocketAsync(cancel), targetPort, cancel);
    }

    private async Task RelayAsync(Socket accepted, int targetPort, CancellationToken cancel)
    {
        using var client = accepted;
        using var server = new Socket(SocketType.Stream, ProtocolType.Tcp);
        client.NoDelay = server.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, targetPort, cancel);
        await Task.WhenAny(CopyAsync(client, server, cancel), CopyAsync(server, client, cancel));
    }

    private async Task CopyAsync(Socket from, Socket to, CancellationToken cancel)
    {
        var buffer = new byte[16 * 1024];
        while (await from.ReceiveAsync(buffer, cancel) is > 0 and var read)
        {
            Interlocked.Add(ref _bytes, read);
            await to.SendAsync(buffer.AsMemory(0, read), cancel);
        }
    }
}
