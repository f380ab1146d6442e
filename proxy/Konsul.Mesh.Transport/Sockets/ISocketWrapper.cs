namespace Konsul.Mesh.Transport.Sockets;

/// <summary>A stream on top of one socket.</summary>
public interface ISocketWrapper
{
    SocketStream Socket { get; }
}
