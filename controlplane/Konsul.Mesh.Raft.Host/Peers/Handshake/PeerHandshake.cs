using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers.Codec;
using Konsul.Mesh.Raft.Host.Peers.Network;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Handshake;

/// <summary>
/// Authenticates a peer connection. After TLS (D dials, L listens):
/// <code>
/// D → L  Hello                      L refuses, or:
/// L → D  Hello                      both now know the authentication method
/// D → L  Proof    {MAC or empty}    L checks it and asks the host
/// L → D  Welcome  {MAC or empty, addresses}
/// D → L  Welcome  {addresses}       the connection now carries its stream class
/// </code>
/// Both have a certificate of the mesh: each must be valid and name the node of the hello. Else both prove the join token, see
/// <see cref="TokenProof"/>; the listener only after the dialer has. Without a token on both ends, both addresses must be loopback. At any
/// point an end may send a Refusal {number:u8} instead, and close. After a valid Proof, the listener appends its MAC to a Refusal.
/// </summary>
internal sealed class PeerHandshake(
    PeerTransportOptions options,
    Func<PeerFacts> self,
    IPeerIdentity identity,
    Func<PeerHello, PeerRole, PeerRefusal> judge,
    TimeProvider time,
    ILogger logger)
{
    private readonly ConcurrentDictionary<PeerSession, bool> _open = new();
    private int _warned;

    public PeerTransportOptions Options => options;

    public TimeProvider Time => time;

    public ILogger Logger => logger;

    public PeerFacts Self => self();

    public ulong Process { get; } = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>For TLS as long as the mesh has not issued a certificate.</summary>
    public SslStreamCertificateContext Ephemeral { get; } = EphemeralCertificate.Create(time);

    /// <summary>Takes ownership of the connection, even on failure.</summary>
    /// <param name="expected">The expected node ID; 0 accepts any.</param>
    /// <param name="cancellationToken">The deadline.</param>
    /// <exception cref="PeerRefusedException">Either side rejected the handshake.</exception>
    public Task<PeerSession> DialAsync(IPeerConnection connection, ulong expected, StreamClass stream, CancellationToken cancellationToken) =>
        RunAsync(connection, PeerRole.Dialer, e => e.DialAsync(expected, stream, cancellationToken), cancellationToken);

    /// <inheritdoc cref="DialAsync"/>
    public Task<PeerSession> AcceptAsync(IPeerConnection connection, CancellationToken cancellationToken) =>
        RunAsync(connection, PeerRole.Listener, e => e.AcceptAsync(cancellationToken), cancellationToken);

    /// <summary>
    /// Closes the open connections that would not be let in now, and those of calls and snapshots whose certificate will soon expire.
    /// A stream of messages is replaced by its sender.
    /// </summary>
    public void Recheck()
    {
        foreach (var session in _open.Keys)
        {
            try
            {
                var refusal = Revalidate(session, out var reason);
                if (refusal != PeerRefusal.None && _open.ContainsKey(session))
                {
                    logger.LogWarning(
                        "Closing the {Stream} connection with server {Node:x16}: {Reason}",
                        session.Peer.Class, session.Peer.NodeId, reason);
                    session.Retire();
                }
                else if (!session.CarriesMessages && session.RenewAt <= time.GetUtcNow())
                {
                    session.Retire();
                }
            }
            catch (Exception e)
            {
                // The host's callback threw. Fail closed: this runs on a timer, where an exception would crash the process.
                logger.LogError(e,
                    "Closing the {Stream} connection with server {Node:x16}: revalidation failed", session.Peer.Class, session.Peer.NodeId);
                session.Retire();
            }
        }
    }

    private PeerRefusal Revalidate(PeerSession session, out string reason)
    {
        var certificate = session.Peer.Proof == PeerProof.Certificate
            ? CheckCertificate(session.Certificates, session.PeerRole, session.Peer.NodeId)
            : null;
        var refusal = certificate?.Refusal
            ?? (AreDifferentClusters(self().ClusterId, session.Peer.Facts.ClusterId)
                ? PeerRefusal.WrongCluster
                : judge(session.Peer, PeerRole.Dialer));
        reason = certificate?.Message ?? PeerRefusals.Text(refusal);
        return refusal;
    }

    private async Task<PeerSession> RunAsync(
        IPeerConnection connection, PeerRole role, Func<HelloExchange, Task<PeerHello>> exchange, CancellationToken cancellationToken)
    {
        var limited = new LimitedStream(connection.Stream, options.MaxBytesBeforeProof, () => new PeerProtocolException(
            PeerFault.TooMuchBeforeProof, $"The peer sent more than {options.MaxBytesBeforeProof} bytes before authenticating."));
        var tls = new SslStream(limited);
        PeerCertificates? theirs = null;
        var reader = new FrameReader(tls);
        try
        {
            var certificate = identity.Current;
            theirs = await PeerTls.AuthenticateAsync(tls, role, certificate ?? Ephemeral, cancellationToken);
            using var state = new HelloExchange(this, connection, role, certificate, theirs, tls, reader);
            var peer = await state.RunAsync(exchange);
            limited.Remaining = long.MaxValue;
            var session = new PeerSession(peer, role, connection, tls, reader, theirs, s => _open.TryRemove(s, out _))
            {
                RenewAt = peer.Proof == PeerProof.Certificate
                    ? new[] { certificate!.TargetCertificate, theirs.Leaf }.Min(leaf => SessionRenewal.DrawTime(leaf, time.GetUtcNow()))
                    : null,
            };
            _open[session] = true;

            // This server may have got its cluster's id during the exchange; from here on a recheck finds the session.
            if (AreDifferentClusters(self().ClusterId, peer.Facts.ClusterId))
            {
                session.Dispose();
                throw new PeerRefusedException(PeerRefusal.WrongCluster, byPeer: false);
            }

            return session;
        }
        catch (Exception e)
        {
            if (role == PeerRole.Dialer && e is PeerRefusedException { Refusal: PeerRefusal.CertificateRejected })
            {
                identity.OnCertificateRejected();
            }

            theirs?.Dispose();
            await tls.DisposeAsync();
            connection.Dispose();
            throw;
        }
    }

    /// <returns>Null when it is a valid certificate of that node.</returns>
    public PeerRefusedException? CheckCertificate(PeerCertificates certificates, PeerRole role, ulong nodeId)
    {
        try
        {
            if (!identity.Verify(certificates.Leaf, certificates.Others, role, out var named, out var reason))
            {
                return new PeerRefusedException(PeerRefusal.CertificateRejected, byPeer: false, reason);
            }

            return named == nodeId
                ? null
                : new PeerRefusedException(PeerRefusal.NodeIdMismatch, byPeer: false,
                    $"The certificate is for node {named:x16}, but the peer identifies as {nodeId:x16}.");
        }
        catch (CryptographicException e)
        {
            // The certificate is malformed, or the connection just closed.
            return new PeerRefusedException(PeerRefusal.CertificateRejected, byPeer: false, e.Message);
        }
    }

    public PeerRefusal Admit(PeerHello peer, PeerRole ownRole) => judge(peer, ownRole);

    public void WarnOnce()
    {
        if (Interlocked.Exchange(ref _warned, 1) == 0)
        {
            logger.LogWarning("No join token is set: servers that connect over loopback are admitted without authentication.");
        }
    }

    public static bool AreDifferentClusters(Guid one, Guid other) => one != Guid.Empty && other != Guid.Empty && one != other;
}
