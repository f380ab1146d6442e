using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using Konsul.Mesh.Raft.Host.Peers.Codec;
using Konsul.Mesh.Raft.Host.Peers.Network;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Peers.Handshake;

/// <summary>One hello exchange, from TLS to the last Welcome; see <see cref="PeerHandshake"/> for its steps.</summary>
internal sealed class HelloExchange(
    PeerHandshake owner,
    IPeerConnection connection,
    PeerRole role,
    SslStreamCertificateContext? certificate,
    PeerCertificates theirs,
    SslStream tls,
    FrameReader reader) : IDisposable
{
    private readonly FrameWriter _writer = new(tls, owner.Time, owner.Options.SendTimeout);
    private readonly PeerFacts _self = owner.Self;
    private byte[] _dialerHello = [];
    private byte[] _listenerHello = [];

    /// <summary>
    /// The peer is authenticated by certificate, or by loopback where that suffices. A token authenticates the listener only in its last
    /// frame.
    /// </summary>
    private bool _isProven;

    /// <summary>The listener's MAC, once the dialer has proven the token. A refusal carries it, to be believed.</summary>
    private byte[] _refusalMac = [];

    private JoinToken? Token => owner.Options.Token;

    public async Task<PeerHello> RunAsync(Func<HelloExchange, Task<PeerHello>> exchange)
    {
        try
        {
            return await exchange(this);
        }
        catch (PeerRefusedException e) when (!e.ByPeer)
        {
            await TryRefuseAsync(e.Refusal);
            throw;
        }
    }

    public void Dispose() => _writer.Dispose();

    public async Task<PeerHello> DialAsync(ulong expected, StreamClass stream, CancellationToken cancellationToken)
    {
        var mine = MyHello(stream);
        _dialerHello = mine.Encode();
        await _writer.WriteAsync(FrameKind.Hello, _dialerHello);

        await ExpectAsync(FrameKind.Hello, Hello.MaxSize, cancellationToken);
        var hello = Take(out _listenerHello);
        Check(mine, hello, expected);
        var proof = Decide(mine, hello);
        _isProven = proof is PeerProof.Certificate or PeerProof.Loopback;
        await _writer.WriteAsync(FrameKind.Proof, Mac(proof, PeerRole.Dialer));

        await ExpectAsync(FrameKind.Welcome, Welcome.MaxSize, cancellationToken);
        var facts = Welcome.Decode(reader.Body, hello, out var mac);
        CheckMac(proof, PeerRole.Listener, mac);
        var peer = Admit(new PeerHello(facts, stream, proof, hello.Version));
        await _writer.WriteAsync(FrameKind.Welcome, Welcome.Encode([], _self));
        return peer;
    }

    public async Task<PeerHello> AcceptAsync(CancellationToken cancellationToken)
    {
        await ExpectAsync(FrameKind.Hello, Hello.MaxSize, cancellationToken);
        var hello = Take(out _dialerHello);
        var mine = MyHello(hello.Class);
        Check(mine, hello, expected: 0);
        var proof = Decide(mine, hello);
        _listenerHello = mine.Encode();
        await _writer.WriteAsync(FrameKind.Hello, _listenerHello);

        await ExpectAsync(FrameKind.Proof, TokenProof.Size, cancellationToken);
        CheckMac(proof, PeerRole.Dialer, Bytes());
        var mac = Mac(proof, PeerRole.Listener);
        _refusalMac = mac;
        Admit(new PeerHello(new PeerFacts(hello.NodeId, hello.ClusterId, "", "", ""), hello.Class, proof, hello.Version));
        await _writer.WriteAsync(FrameKind.Welcome, Welcome.Encode(mac, _self));

        await ExpectAsync(FrameKind.Welcome, Welcome.MaxSize, cancellationToken);
        var facts = Welcome.Decode(reader.Body, hello, out _);

        // The peer's addresses arrive only now, and may show the host that it has moved.
        return Admit(new PeerHello(facts, hello.Class, proof, hello.Version));
    }

    private Hello MyHello(StreamClass stream) => new()
    {
        Class = stream,
        Flags = (certificate is null ? 0 : HelloFlags.HasCertificate) | (Token is null ? 0 : HelloFlags.HasToken),
        NodeId = _self.NodeId,
        ClusterId = _self.ClusterId,
        Process = owner.Process,
        Nonce = RandomNumberGenerator.GetBytes(Hello.NonceSize),
    };

    private static void Check(Hello mine, Hello theirs, ulong expected)
    {
        var refusal = theirs switch
        {
            _ when theirs.OldestVersion > Hello.CurrentVersion || theirs.Version < Hello.OldestVersionSpoken => PeerRefusal.UnknownVersion,
            _ when theirs.NodeId == mine.NodeId => theirs.Process == mine.Process ? PeerRefusal.Self : PeerRefusal.DuplicateNodeId,
            _ when PeerHandshake.AreDifferentClusters(theirs.ClusterId, mine.ClusterId) => PeerRefusal.WrongCluster,
            _ when expected != 0 && theirs.NodeId != expected => PeerRefusal.UnexpectedNode,
            _ when theirs.Class != mine.Class || !Enum.IsDefined(theirs.Class) => PeerRefusal.UnknownClass,
            _ => PeerRefusal.None,
        };
        if (refusal != PeerRefusal.None)
        {
            throw new PeerRefusedException(refusal, byPeer: false,
                $"The peer identifies as node {theirs.NodeId:x16} of cluster {theirs.ClusterId}.");
        }
    }

    private PeerProof Decide(Hello mine, Hello hello)
    {
        if (mine.Flags.HasFlag(HelloFlags.HasCertificate) && hello.Flags.HasFlag(HelloFlags.HasCertificate))
        {
            var theirRole = role == PeerRole.Dialer ? PeerRole.Listener : PeerRole.Dialer;
            return owner.CheckCertificate(theirs, theirRole, hello.NodeId) is { } refusal ? throw refusal : PeerProof.Certificate;
        }

        if (hello.Flags.HasFlag(HelloFlags.HasToken) != (Token is not null))
        {
            throw new PeerRefusedException(PeerRefusal.TokenMismatch, byPeer: false, Token is null ? "Only the peer has one." : "The peer has none.");
        }

        if (Token is not null)
        {
            return PeerProof.Token;
        }

        var isLocal = IPAddress.IsLoopback(connection.LocalEndPoint.Address) && IPAddress.IsLoopback(connection.RemoteEndPoint.Address);
        if (!isLocal || !owner.Options.TrustsLoopback())
        {
            throw new PeerRefusedException(PeerRefusal.TokenRequired, byPeer: false);
        }

        owner.WarnOnce();
        return PeerProof.Loopback;
    }

    private byte[] Mac(PeerProof proof, PeerRole prover) => proof == PeerProof.Token ? TokenProof.Make(Token!, prover, Transcript()) : [];

    private void CheckMac(PeerProof proof, PeerRole prover, byte[] mac)
    {
        var fits = proof == PeerProof.Token ? TokenProof.Verify(mac, Token!, prover, Transcript()) : mac.Length == 0;
        if (!fits)
        {
            throw new PeerRefusedException(PeerRefusal.TokenMismatch, byPeer: false, "Token verification failed.");
        }
    }

    private Transcript Transcript()
    {
        var mine = (certificate ?? owner.Ephemeral).TargetCertificate.RawDataMemory;
        var other = theirs.Leaf.RawDataMemory;
        return role == PeerRole.Dialer
            ? new Transcript(mine, other, _dialerHello, _listenerHello)
            : new Transcript(other, mine, _dialerHello, _listenerHello);
    }

    private PeerHello Admit(PeerHello peer)
    {
        var refusal = owner.Admit(peer, role);
        return refusal == PeerRefusal.None ? peer : throw new PeerRefusedException(refusal, byPeer: false,
            $"The peer is node {peer.NodeId:x16}.");
    }

    private Hello Take(out byte[] bytes)
    {
        bytes = Bytes();
        return Hello.Decode(reader.Body);
    }

    private byte[] Bytes() => new BodyReader(reader.Body).Bytes((int)reader.Body.Length);

    private async Task ExpectAsync(FrameKind kind, int maxBody, CancellationToken cancellationToken)
    {
        var arrived = await reader.ReadAsync(maxBody, cancellationToken);
        if (arrived && reader.Kind == FrameKind.Refusal)
        {
            throw ReadRefusal();
        }

        if (!arrived || reader.Kind != kind)
        {
            throw new PeerProtocolException(
                arrived ? PeerFault.UnknownFrame : PeerFault.CutOff,
                    $"The connection closed during the handshake while waiting for a {kind} frame.");
        }
    }

    private PeerRefusedException ReadRefusal()
    {
        var body = new BodyReader(reader.Body);
        var refusal = (PeerRefusal)body.U8();
        var hasMac = role == PeerRole.Dialer && Token is not null && body.Remaining == TokenProof.Size;
        var isProven = _isProven
            || (hasMac && TokenProof.Verify(body.Bytes(TokenProof.Size), Token!, PeerRole.Listener, Transcript()))
            || (refusal == PeerRefusal.DuplicateNodeId && HasOwnIdentity());
        return new PeerRefusedException(refusal, byPeer: true, isProven: isProven);
    }

    /// <summary>Whether the peer presents a mesh certificate for this server's own ID.</summary>
    private bool HasOwnIdentity() =>
        certificate is not null && owner.CheckCertificate(theirs, role == PeerRole.Dialer ? PeerRole.Listener : PeerRole.Dialer, _self.NodeId) is null;

    /// <summary>Best effort: the refusal is only a diagnostic for the peer's operator.</summary>
    private async Task TryRefuseAsync(PeerRefusal refusal)
    {
        try
        {
            await _writer.WriteAsync(FrameKind.Refusal, [(byte)refusal, .. _refusalMac]);
            await tls.ShutdownAsync();
        }
        catch (Exception e) when (PeerErrors.IsConnectionEnd(e))
        {
            owner.Logger.LogDebug("Failed to send the rejection to the peer: {Reason}", e.Message);
        }
    }
}
