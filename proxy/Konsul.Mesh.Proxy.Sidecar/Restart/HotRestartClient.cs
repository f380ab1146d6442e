using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Sidecar.Restart;

/// <summary>The new process's connection to the previous process during a hot restart.</summary>
[SupportedOSPlatform("linux")]
internal sealed class HotRestartClient : IDisposable
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);
    private readonly DescriptorChannel _channel;

    private HotRestartClient(DescriptorChannel channel, Dictionary<string, Socket> sockets) => (_channel, Sockets) = (channel, sockets);

    /// <summary>The inherited sockets by name. Remove an entry to take ownership.</summary>
    public Dictionary<string, Socket> Sockets { get; }

    /// <summary>Returns null if no previous process listens at the path.</summary>
    /// <exception cref="StartupException">The previous process did not pass its sockets (69).</exception>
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
        using var deadline = new Deadline(ResponseTimeout, time, cancellation);
        try
        {
            while (true)
            {
                channel.Send(HotRestartMessages.Next);
                var (name, listening) = await channel.ReceiveAsync(deadline.Token) ?? throw new IOException("connection closed");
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

    /// <summary>Tells the previous process to drain and exit.</summary>
    /// <exception cref="IOException">The previous process has already exited.</exception>
    public void SendReady() => _channel.Send(HotRestartMessages.Ready);

    public void Dispose() => _channel.Dispose();
}
