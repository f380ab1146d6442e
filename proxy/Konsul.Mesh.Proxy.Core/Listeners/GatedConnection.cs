using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>An accepted connection on its way through a <see cref="MemoryGate"/>, and what it holds once it is served.</summary>
/// <param name="hasInherited">Whether the socket has its listener's options.</param>
internal sealed class GatedConnection(SocketStream client, IConnectionHandler handler, PendingConnections.Entry pending, bool hasInherited)
    : IDisposable
{
    public SocketStream Client => client;

    public IConnectionHandler Handler => handler;

    public PendingConnections.Entry Pending => pending;

    public bool HasInherited => hasInherited;

    /// <summary>Whether its client sends no more until it is served: it has begun a handshake, or asks for a download.</summary>
    public bool AwaitsReply { get; set; }

    /// <summary>Whether its flow is a guess, because it has sent nothing.</summary>
    public bool IsSilent { get; set; }

    /// <summary>Its part of its client's share.</summary>
    public IDisposable? Share { get; set; }

    /// <summary>The same for a peer, which has only an address until its handshake ends.</summary>
    public IDisposable? HandshakeShare { get; set; }

    /// <summary>Its <see cref="Transport.Buffers.Admission.Lead"/>, which lasts until its first request ends.</summary>
    public IDisposable? Lead { get; set; }

    public void EndHandshake() => HandshakeShare?.Dispose();

    public void EndRequest() => Lead?.Dispose();

    public void Dispose()
    {
        Share?.Dispose();
        HandshakeShare?.Dispose();
        Lead?.Dispose();
    }
}
