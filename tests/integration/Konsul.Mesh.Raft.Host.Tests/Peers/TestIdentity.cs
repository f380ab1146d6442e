using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Raft.Host.Tests.Peers;

/// <summary>A server's identity under a test CA, judged by the product's own rules for certificates.</summary>
internal sealed class TestIdentity(CertFactory? certs, X509Certificate2? leaf = null) : IPeerIdentity
{
    private volatile SslStreamCertificateContext? _current = leaf is null ? null : SslStreamCertificateContext.Create(leaf, null, offline: true);
    private int _accepted;
    private volatile int _rejectingThread;

    public static TestIdentity None => new(null);

    public SslStreamCertificateContext? Current => _current;

    /// <summary>When set, every peer certificate is rejected.</summary>
    public bool RejectAll { get; set; }

    /// <summary>How many times a peer's certificate has passed.</summary>
    public int Accepted => Volatile.Read(ref _accepted);

    /// <summary>A good certificate of that node.</summary>
    public static TestIdentity Of(CertFactory certs, ulong node) => new(certs, Leaf(certs, node));

    public static X509Certificate2 Leaf(CertFactory certs, ulong node) => certs.Leaf(Shape(certs, node));

    public static LeafShape Shape(CertFactory certs, ulong node) => new() { Uris = [$"spiffe://{certs.TrustDomain}{ServerName.PathOf(node)}"] };

    public void Set(X509Certificate2 leaf) => _current = SslStreamCertificateContext.Create(leaf, null, offline: true);

    /// <summary>Only on this thread, so that a recheck closes connections and the handshakes of their successors pass.</summary>
    public void RejectOnThisThread() => _rejectingThread = Environment.CurrentManagedThreadId;

    public bool Verify(X509Certificate2 leaf, X509Certificate2Collection others, PeerRole role, out ulong nodeId, out string reason)
    {
        nodeId = 0;
        if (certs is null || RejectAll || _rejectingThread == Environment.CurrentManagedThreadId)
        {
            reason = "There is no bundle to judge by.";
            return false;
        }

        var usage = role == PeerRole.Dialer ? SvidUsage.Client : SvidUsage.Server;
        var result = SvidVerifier.For(certs.Bundle).Verify(leaf, others, TimeProvider.System.GetUtcNow(), usage);
        reason = result.Accepted ? $"{result.Id} is no server." : result.Reason;
        Interlocked.Add(ref _accepted, result.Accepted ? 1 : 0);
        return result.Accepted && ServerName.TryReadPath(result.Id.Path, out nodeId);
    }
}
