using System.Net;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>An app in the engine's process. The engine connects to its HTTP server in memory, whichever port is named.</summary>
public interface IHostedApp
{
    /// <summary>The remote address of the connections that carry calls from other processes.</summary>
    IPAddress CallerAddress { get; }

    /// <summary>Hands the app a new connection. Must not block.</summary>
    /// <param name="connection">The app's end, which it owns if it accepts.</param>
    /// <param name="isHttp2">Whether it carries HTTP/2 with prior knowledge, rather than HTTP/1.1.</param>
    /// <param name="isFromPeers">Whether each request has passed the inbound pipeline, which names its caller in a header.</param>
    /// <returns>False while the app is not serving.</returns>
    bool TryAccept(MemorySocket connection, bool isHttp2, bool isFromPeers);
}
