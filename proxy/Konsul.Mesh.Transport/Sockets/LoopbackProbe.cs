using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>Tests a local port on the calling thread. The runtime's asynchronous connect would wake three more.</summary>
public static class LoopbackProbe
{
    /// <summary>Opens and closes a connection to 127.0.0.1, without blocking.</summary>
    /// <returns>False if it failed, would have to wait, or cannot be tried in this way on this system.</returns>
    public static bool ConnectsAtOnce(int port)
    {
        if (!Platform.IsLinux)
        {
            return false;
        }

        using var socket = new SocketHandle(Libc.NewSocket((int)AddressFamily.InterNetwork));
        if (socket.IsInvalid)
        {
            return false;
        }

        var endpoint = new IPEndPoint(IPAddress.Loopback, port).Serialize();
        var address = endpoint.Buffer.Span[..endpoint.Size];

        // Within one host the handshake is over when the first call returns, and the second reports its result.
        var result = Libc.Connect(socket, address);
        return (result == -Libc.InProgress ? Libc.Connect(socket, address) : result) == 0;
    }
}
