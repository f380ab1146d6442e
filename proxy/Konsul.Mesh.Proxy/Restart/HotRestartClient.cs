using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;

namespace Konsul.Mesh.Proxy.Restart;

/// <summary>The new process's connection to the previous process during a hot restart.</summary>
internal sealed class HotRestartClient : IDisposable
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);
    private readonly DescriptorChannel _channel;

    private HotRestartClient(DescriptorChannel channel, Dictionary<string, Socket> sockets) => (_channel, Sockets) = (channel, sockets);

    /// <summary>Its listening sockets by name. Who takes one removes it.</summary>
    public Dictionary<string, Socket> Sockets { get; }

    /// <summary>Null when nobody answers at the path: this is the first process.</summary>
    /// <exception cref="StartupException">There is one, but it does not give its sockets (69).</exception>
    public static async Task<HotRestartClient?> ConnectAsync(string path, TimeProvider time, CancellationToken cancellation)
    {
        var socket = DescriptorChannel.NewSocket();
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellation);
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }

        var channel = new DescriptorChannel(socket);
        var sockets = new Dictionary<string, Socket>(StringComparer.Ordinal);
        using var limit = new CancellationTokenSource(ResponseTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            while (true)
            {
                channel.Send(HotRestartMessages.Next);
                var (name, listening) = await channel.ReceiveAsync(either.Token) ?? throw new IOException("connection closed");
                if (listening is null)
                {
                    return new HotRestartClient(channel, sockets);
                }

                sockets[name] = listening;
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            foreach (var taken in sockets.Values)
            {
                taken.Dispose();
            }

            channel.Dispose();
            throw new StartupException(
                ExitCode.Unavailable,
                $"the process at --hot-restart {path} did not send its sockets: {(e is IOException ? e.Message : "timeout")}", e);
        }
    }

    /// <summary>This process serves now: the other one ends.</summary>
    /// <exception cref="IOException">It is gone already.</exception>
    public void SendReady() => _channel.Send(HotRestartMessages.Ready);

    public void Dispose() => _channel.Dispose();
}
