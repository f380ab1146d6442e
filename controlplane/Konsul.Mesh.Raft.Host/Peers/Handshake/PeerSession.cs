using System.Net.Security;
using Konsul.Mesh.Raft.Host.Peers.Codec;
using Konsul.Mesh.Raft.Host.Peers.Network;

namespace Konsul.Mesh.Raft.Host.Peers.Handshake;

/// <summary>An authenticated peer connection with one reader and one writer. The owner disposes it after both finish.</summary>
internal sealed class PeerSession(
    PeerHello peer,
    PeerRole role,
    IPeerConnection connection,
    SslStream stream,
    FrameReader reader,
    PeerCertificates certificates,
    Action<PeerSession> disposed) : IDisposable
{
    private readonly CancellationTokenSource _retired = new();
    private int _onPurpose;

    public PeerHello Peer => peer;

    public PeerCertificates Certificates => certificates;

    /// <summary>The remote end's role.</summary>
    public PeerRole PeerRole { get; } = role == PeerRole.Dialer ? PeerRole.Listener : PeerRole.Dialer;

    /// <summary>When to replace this connection; see <see cref="SessionRenewal"/>.</summary>
    public DateTimeOffset? RenewAt { get; init; }

    public bool CarriesMessages => peer.Class is StreamClass.Control or StreamClass.Bulk;

    public Stream Stream => stream;

    public FrameReader Reader => reader;

    /// <summary>True when one end has closed it on purpose: then its end tells nothing about the peer's process.</summary>
    public bool EndedOnPurpose => Volatile.Read(ref _onPurpose) != 0;

    /// <summary>Cancelled by <see cref="Retire"/>.</summary>
    public CancellationToken Retired => _retired.Token;

    /// <summary>Closes deliberately, without a Goodbye frame. Thread-safe.</summary>
    public void Close()
    {
        NoteGoodbye();
        Abort();
    }

    /// <summary>
    /// Closes gracefully. On a message stream the writer first sends Goodbye, so the peer does not assume a crash. Thread-safe.
    /// </summary>
    public void Retire()
    {
        NoteGoodbye();
        if (CarriesMessages)
        {
            _retired.Cancel();
        }
        else
        {
            Abort();
        }
    }

    /// <summary>Marks the close as deliberate, by either side.</summary>
    public void NoteGoodbye() => Volatile.Write(ref _onPurpose, 1);

    /// <summary>Closes immediately; pending reads and writes throw. Thread-safe.</summary>
    public void Abort() => connection.Dispose();

    public void Dispose()
    {
        disposed(this);
        connection.Dispose();
        stream.Dispose();
        reader.Close();
        certificates.Dispose();
    }
}
