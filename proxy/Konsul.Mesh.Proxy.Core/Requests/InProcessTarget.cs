using System.Net;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>What the app in this process dialed. It takes the place of a captured socket's original destination.</summary>
/// <param name="Host">The normalized host of a service; null if the connection is matched by <paramref name="Address"/>.</param>
/// <param name="IsHttp">Whether the connection carries plain HTTP. Otherwise it carries the app's own TLS.</param>
internal sealed record InProcessTarget(string? Host, IPEndPoint? Address, bool IsHttp)
{
    /// <summary>Whether the app asked for HTTPS, and the mesh's TLS takes its place.</summary>
    public bool StandsInForTls { get; init; }

    /// <returns>Null for a real socket.</returns>
    public static InProcessTarget? Of(SocketStream client) => (client as MemorySocket)?.State as InProcessTarget;
}
