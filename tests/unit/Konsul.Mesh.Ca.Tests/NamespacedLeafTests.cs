using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Ca.Tests;

public sealed class NamespacedLeafTests : CaFixture
{
    [Theory]
    [InlineData("web", true)]
    [InlineData("prod/web", false)]
    public async Task Leaf_IsAValidSvid_ThatOlderSidecarsAcceptAsAClientOnlyInTheDefaultNamespace(string service, bool acceptedByOlder)
    {
        var root = Generate();
        var peer = Present(root, SpiffeId.ForService(Domain, "dc1", service));
        using var anchor = X509CertificateLoader.LoadCertificate(root.Certificate.Span);

        // The chain policy of release 0.1.0.
        using var older = new X509Chain();
        older.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        older.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        older.ChainPolicy.CustomTrustStore.Add(anchor);
        older.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.2"));

        Assert.Equal(acceptedByOlder, older.Build(peer.TargetCertificate));
        Assert.All(
            Enum.GetValues<SvidUsage>(),
            usage => Assert.Equal(service, Trusting(root).Verify(peer.TargetCertificate, null, Now, usage).Id?.QualifiedService));
        await AssertOpenSslVerifiesAsync(peer, anchor.ExportCertificatePem());
    }
}
