using System.Net.Sockets;

namespace Konsul.Mesh.Net;

public static class UnixSockets
{
    /// <exception cref="IOException">The connection failed. The message names the path.</exception>
    public static async ValueTask<Stream> ConnectAsync(string path, CancellationToken cancellation)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is SocketException)
                throw new IOException(File.Exists(path) ? $"{path}: {e.Message}" : $"{path} does not exist", e);
            throw;
        }
    }
}
