using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Ca.Import;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Ca.Tests;

/// <summary>Creates and imports the CAs of one trust domain, and checks their leaves as peers and OpenSSL do.</summary>
public abstract class CaFixture : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("konsul-ca-").FullName;

    protected static Guid Cluster { get; } = Guid.NewGuid();

    protected static byte[] Kek { get; } = RandomNumberGenerator.GetBytes(SealedKey.KeyEncryptionKeySize);

    protected static TrustDomain Domain => TrustDomain.ForCluster(Cluster);

    protected static SpiffeId Web => SpiffeId.ForService(Domain, "default", "dc1", "web");

    protected static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    public void Dispose()
    {
        Directory.Delete(_directory, recursive: true);
        GC.SuppressFinalize(this);
    }

    protected static SealedRoot Generate(KeySpec? key = null) => CertificateAuthority.CreateRoot(Cluster, Kek, Now, keySpec: key);

    protected static SealedRoot Import(ExternalCa ca) => Import(ca.ChainPem, ca.KeyPem);

    protected static SealedRoot Import(string certificates, string key, string password = "") =>
        CaImport.Read(Cluster, certificates, key, password, Kek, Now);

    protected static SealedRoot CrossSign(SealedRoot next, SealedRoot by)
    {
        using var ca = CertificateAuthority.Open(by, Kek);
        return next with { CrossSigned = ca.CrossSign(next.Certificate, Now) };
    }

    /// <summary>A new leaf with the intermediates that SslStream sends for it.</summary>
    protected static SslStreamCertificateContext Present(SealedRoot root, SpiffeId? id = null, LeafPolicy? policy = null)
    {
        using var ca = CertificateAuthority.Open(root, Kek);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var issued = ca.Sign(key, id ?? Web, policy ?? LeafPolicy.Default, Now).Certificate!;
        X509Certificate2Collection others = [.. issued.Chain.Skip(1).Select(der => X509CertificateLoader.LoadCertificate(der.Span))];
        return SslStreamCertificateContext.Create(issued.WithKey(key), others, offline: true);
    }

    protected static SvidVerifier Trusting(params SealedRoot[] roots) =>
        SvidVerifier.For(new TrustBundle(Domain, [.. roots.Select(r => r.Certificate)]));

    protected static SvidError Verify(SslStreamCertificateContext peer, params SealedRoot[] roots) =>
        Trusting(roots).Verify(peer.TargetCertificate, [.. peer.IntermediateCertificates], Now, SvidUsage.Client).Error;

    protected async Task AssertOpenSslVerifiesAsync(SslStreamCertificateContext peer, string rootPem)
    {
        var leaf = Write(peer.TargetCertificate.ExportCertificatePem());
        var sent = Write(
            string.Join('\n', peer.IntermediateCertificates.Prepend(peer.TargetCertificate).Select(c => c.ExportCertificatePem())));
        foreach (var purpose in new[] { "sslclient", "sslserver" })
        {
            var output = await OpenSsl.RunAsync(
                "verify", "-x509_strict", "-purpose", purpose, "-CAfile", Write(rootPem), "-untrusted", sent, leaf);
            Assert.Equal($"{leaf}: OK\n", output);
        }
    }

    protected string Write(string text)
    {
        var path = Path.Combine(_directory, Path.GetRandomFileName());
        File.WriteAllText(path, text);
        return path;
    }
}
