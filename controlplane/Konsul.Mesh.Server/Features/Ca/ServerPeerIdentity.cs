using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// This server's peer certificate: a mesh CA leaf with its server ID, issued once the CA is open and renewed at 50% to 70% of its lifetime.
/// </summary>
/// <remarks>
/// The CA is replicated state, so a server whose certificate has expired, or that has missed new roots, needs its peers to repair that.
/// Such a server shows no certificate, exactly as after a restart, and so both ends must prove the join token. No end ever accepts an
/// invalid certificate, and two servers that follow a leader and have valid certificates always use them.
/// </remarks>
internal sealed class ServerPeerIdentity : IPeerIdentity, IDisposable
{
    /// <summary>Long enough for every stream to and from the peers to connect again.</summary>
    private static readonly TimeSpan WithholdingTime = TimeSpan.FromSeconds(30);

    private readonly LeafIssuer _issuer;
    private readonly CaManager _authority;
    private readonly TimeProvider _time;
    private readonly ServerLeaf _leaf;
    private readonly StalenessMonitor _staleness;
    private readonly ILogger _log;
    private ulong _node;
    private volatile Rejection? _rejection;

    public ServerPeerIdentity(
        LeafIssuer issuer, CaManager authority, StalenessMonitor staleness, IRandom random, TimeProvider time,
        ILogger<ServerPeerIdentity> log)
    {
        (_issuer, _authority, _staleness, _time, _log) = (issuer, authority, staleness, time, log);
        _leaf = new ServerLeaf("Raft peer", Sign, issuer, random, time, log);
    }

    private sealed record Rejection(long At);

    public SslStreamCertificateContext? Current
    {
        get
        {
            var isWithheld = _rejection is { } rejection && _time.GetElapsedTime(rejection.At) < WithholdingTime;
            return !isWithheld && _leaf.Current is { } leaf && !HasExpired(leaf.TargetCertificate) ? leaf : null;
        }
    }

    /// <summary>Call once the CA is open.</summary>
    public void Start(ulong node)
    {
        _node = node;
        _leaf.Start();
    }

    public bool Verify(X509Certificate2 leaf, X509Certificate2Collection others, PeerRole role, out ulong nodeId, out string reason)
    {
        nodeId = 0;

        // Before the start, the CA may be open with outdated roots.
        if (Volatile.Read(ref _node) == 0)
        {
            reason = "This server has no trust bundle yet.";
            return false;
        }

        var usage = role == PeerRole.Listener ? SvidUsage.Server : SvidUsage.Client;
        var result = SvidVerifier.For(_authority.Bundle).Verify(leaf, others, _time.GetUtcNow(), usage);
        reason = result.Accepted ? "" : result.Reason;
        if (!result.Accepted)
            return false;
        if (result.BoundTo is { } datacenter && datacenter != _issuer.Datacenter)
        {
            reason = $"{result.Id} belongs to datacenter {datacenter}.";
            return false;
        }

        if (ServerName.TryReadPath(result.Id.Path, out nodeId))
            return true;
        reason = $"{result.Id} is not a server identity.";
        return false;
    }

    public void OnCertificateRejected()
    {
        if (_staleness.IsCurrent)
            return;

        _rejection = new Rejection(_time.GetTimestamp());
        _log.LogWarning("This server may have missed new CA roots; authenticating with the join token to catch up");
    }

    public void Dispose() => _leaf.Dispose();

    private bool HasExpired(X509Certificate2 leaf) => leaf.NotAfter.ToUniversalTime() < _time.GetUtcNow();

    private IssuedCertificate Sign(ECDsa key)
    {
        var id = SpiffeId.Parse($"spiffe://{_authority.Authority.TrustDomain}{ServerName.PathOf(_node)}");
        return _issuer.SignOwn(key, id, LeafPolicy.Default with { Lifetime = _issuer.Lifetime });
    }
}
