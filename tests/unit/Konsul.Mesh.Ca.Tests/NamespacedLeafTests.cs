using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Ca.Tests;

public sealed class NamespacedLeafTests : CaFixture
{
    [Theory]
    [InlineData("web")]
    [InlineData("prod/web")]
    public async Task Leaf_InAnyNamespace_IsAValidSvidAndClientCertificate(string service)
    {
        var root = Generate();
        var peer = Present(root, SpiffeId.ForService(Domain, "dc1", service));
        using var anchor = X509CertificateLoader.LoadCertificate(root.Certificate.Span);

        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.CustomTrustStore.Add(anchor);
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.2"));

        Assert.True(chain.Build(peer.TargetCertificate));
        Assert.All(
            Enum.GetValues<SvidUsage>(),
            usage => Assert.Equal(service, Trusting(root).Verify(peer.TargetCertificate, null, Now, usage).Id?.QualifiedService));
        await AssertOpenSslVerifiesAsync(peer, anchor.ExportCertificatePem());
    }
}
