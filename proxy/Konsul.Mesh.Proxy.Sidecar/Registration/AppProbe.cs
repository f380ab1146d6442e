using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Sidecar.Registration;

/// <summary>Whether the app accepts connections now.</summary>
internal static class AppProbe
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Returns null on success, otherwise the reason. A timeout is retried once, in case the machine was busy.</summary>
    /// <param name="socketPath">The app's Unix socket, which is tried instead of the port.</param>
    public static Task<string?> CheckAsync(int port, string? socketPath, TimeProvider time, CancellationToken cancellation) =>
        socketPath is null ? CheckPortAsync(port, time, cancellation) : CheckSocketAsync(socketPath, cancellation);

    /// <summary>A Unix socket accepts or refuses at once, so it needs no timeout.</summary>
    private static async Task<string?> CheckSocketAsync(string path, CancellationToken cancellation)
    {
        try
        {
            await using var connection = await UnixSockets.ConnectAsync(path, cancellation);
            return null;
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }

    private static async Task<string?> CheckPortAsync(int port, TimeProvider time, CancellationToken cancellation)
    {
        if (LoopbackProbe.ConnectsAtOnce(port))
        {
            return null;
        }

        for (var isLast = false; ; isLast = true)
        {
            using var deadline = new Deadline(ConnectTimeout, time, cancellation);
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                await socket.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), deadline.Token);
                return null;
            }
            catch (SocketException e)
            {
                return $"127.0.0.1:{port}: {e.Message}";
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                if (isLast)
                {
                    return $"127.0.0.1:{port}: two connection attempts timed out after {ConnectTimeout.TotalSeconds:0} s";
                }
            }
        }
    }
}
