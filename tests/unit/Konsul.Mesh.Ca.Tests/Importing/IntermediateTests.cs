using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.Ca.Import;
using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Ca.Tests.Importing;

/// <summary>Trust after an organization's intermediate CA is imported, and which chains are rejected.</summary>
public sealed class IntermediateTests : CaFixture
{
    private readonly ExternalCa _root = ExternalCa.Root();

    [Fact]
    public async Task Leaf_UnderThreeTiersOfMixedKeys_VerifiesInTheMeshAndAgainstTheOrganisationsRoot()
    {
        var policy = _root.Issue("Policy", new() { PathLength = 1, Key = ECDsa.Create(ECCurve.NamedCurves.nistP384) });
        var mesh = policy.Issue("Mesh", new() { PathLength = 0, Key = RSA.Create(2048) });
        var previous = Generate();

        var imported = CrossSign(Import(policy.Pem + ExternalCa.Root("Unrelated").Pem + _root.Pem + mesh.Pem, mesh.KeyPem), by: previous);

        var peer = Present(imported);
        Assert.Equal([mesh.Certificate.RawData, policy.Certificate.RawData], peer.IntermediateCertificates.Select(c => c.RawData));
        Assert.Equal(SvidError.None, Verify(peer, imported, previous));
        await AssertOpenSslVerifiesAsync(peer, _root.Pem);
        await AssertOpenSslVerifiesAsync(peer, RootDescription.FromDer(imported.Certificate.Span).Pem);
    }

    [Theory]
    [InlineData("Next")]
    [InlineData("Mesh")]
    public async Task Leaf_AfterARenewal_VerifiesAtAPeerThatMissedIt(string nextName)
    {
        var previous = Import(_root.Issue("Mesh"));
        var unrelated = Import(_root.Issue("Mesh"));

        var peer = Present(CrossSign(Import(_root.Issue(nextName)), by: previous));

        Assert.Equal((SvidError.None, SvidError.Untrusted), (Verify(peer, previous), Verify(peer, unrelated)));
        await AssertOpenSslVerifiesAsync(peer, _root.Pem);
    }

    [Theory]
    [InlineData("Sibling")]
    [InlineData("Mesh")]
    public void Leaf_OfASiblingOrOfTheRoot_IsNotAMeshIdentity(string siblingName)
    {
        var (mesh, sibling) = (_root.Issue("Mesh"), _root.Issue(siblingName));
        var verifier = Trusting(Import(mesh));
        X509Certificate2Collection others = [sibling.Certificate, mesh.Certificate, _root.Certificate];

        SvidError ErrorOf(ExternalCa issuer) => verifier.Verify(issuer.IssueLeaf($"{Web}"), others, Now, SvidUsage.Client).Error;

        Assert.Equal((SvidError.Untrusted, SvidError.Untrusted), (ErrorOf(sibling), ErrorOf(_root)));
        Assert.Equal(SvidError.None, ErrorOf(mesh));
    }

    [Fact]
    public void ServerLeaf_DuringTheRotation_VerifiesForAProxyThatHasOnlyThePreviousRoot()
    {
        var previous = Generate();
        var imported = CrossSign(Import(_root.Issue("Mesh")), by: previous);

        var server = Present(imported, SpiffeId.ForServer(Domain, "dc1"));

        Assert.Equal((SvidError.None, SvidError.None), (Verify(server, previous), Verify(server, imported)));
    }

    [Fact]
    public void CrossSign_UnderPathLengthZero_WorksInsideTheMesh()
    {
        var imported = Import(_root.Issue("Mesh"));
        using var ca = CertificateAuthority.Open(imported, Kek);
        var secondary = CertificateAuthority.CreateRoot(Cluster, Kek, Now, datacenter: "dc2");
        secondary = secondary with { CrossSigned = ca.CrossSign(secondary.Certificate, "dc2", Now) };

        Assert.Equal(SvidError.None, Verify(Present(secondary, SpiffeId.ForService(Domain, "default", "dc2", "web")), imported));
        Assert.Equal(SvidError.None, Verify(Present(CrossSign(Generate(), by: imported)), imported));
    }

    [Fact]
    public void Renewal_SameNameWithANewKey_IsCrossSigned()
    {
        var old = Import(_root.Issue("Mesh"));
        var next = CrossSign(Import(_root.Issue("Mesh")), by: old);

        Assert.False(CaImport.IsSame(old, next));
        Assert.Equal(SvidError.None, Verify(Present(next, SpiffeId.ForServer(Domain, "dc1")), old));
        Assert.All([old, next], signer =>
            Assert.Equal((SvidError.None, SvidError.None), (Verify(Present(signer), old, next), Verify(Present(signer), next, old))));
    }

    [Fact]
    public void Renewal_SameNameAndKey_NeedsNoCrossSigningAndTheLaterCertificateWins()
    {
        var first = _root.Issue("Mesh", new() { UntilDay = 4, KeyId = [1, 2, 3] });
        var second = _root.Issue("Mesh", new() { UntilDay = 100, KeyId = [1, 2, 3], Key = first.Key });
        var (old, next) = (Import(first), Import(first.Pem + second.ChainPem, first.KeyPem));
        using var ca = CertificateAuthority.Open(old, Kek);
        var peer = Present(next, policy: new LeafPolicy { Lifetime = TimeSpan.FromDays(10) });

        Assert.True(ca.IsRenewedBy(next.Certificate));
        Assert.Equal((true, false), (CaImport.IsSame(old, Import(first)), CaImport.IsSame(old, next)));
        Assert.Equal(SvidError.None, Verify(peer, old));
        Assert.True(Trusting(old, next).Verify(peer.TargetCertificate, [second.Certificate], Now.AddDays(5), SvidUsage.Client).Accepted);
    }

    [Fact]
    public void Leaf_LongerLivedThanAnIssuer_ExpiresWithIt()
    {
        var policy = _root.Issue("Policy", new() { UntilDay = 5 });

        var peer = Present(Import(policy.Issue("Mesh")), policy: new LeafPolicy { Lifetime = TimeSpan.FromDays(30) });

        Assert.Equal(policy.Certificate.NotAfter, peer.TargetCertificate.NotAfter);
    }

    [Fact]
    public void AutomaticRotation_OfAnIntermediate_WaitsAsLongAsIsSafe()
    {
        var policy = new RotationPolicy();
        var root = new RotationRoot("id", DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1000)) { IsIntermediate = true };

        Assert.Equal(root.NotAfter - TimeSpan.FromHours(144) - TimeSpan.FromMinutes(10), policy.RenewAt(root));
        Assert.Equal(policy.RenewAt(root).AddDays(-200), policy.WarnAt(root));
    }

    [Fact]
    public void Open_ModifiedChain_Throws()
    {
        var imported = Import(_root.Issue("Mesh"));
        var modified = imported.Key.ToArray();
        modified[100] ^= 1;

        Assert.Throws<CryptographicException>(() => CertificateAuthority.Open(imported with { Key = modified }, Kek));
        Assert.Throws<CryptographicException>(() => CertificateAuthority.Open(imported with { Key = imported.Key[..50] }, Kek));
    }

    [Theory]
    [InlineData(".konsul")]
    [InlineData(null)]
    public async Task Import_NameConstraintsThatPermitTheTrustDomain_AreAccepted(string? host)
    {
        var mesh = _root.Issue("Mesh", new() { Extension = PermitUris(host ?? Domain.Name) });

        await AssertOpenSslVerifiesAsync(Present(Import(mesh)), _root.Pem);
    }

    [Theory]
    [InlineData("not a CA", "\"CN=Mesh, O=Example\" is not a CA certificate")]
    [InlineData("no keyCertSign", "must have the key usage keyCertSign")]
    [InlineData("expired", "\"CN=Mesh, O=Example\" expired at")]
    [InlineData("not yet valid", "is not valid before")]
    [InlineData("about to expire", "at least 72 more hours")]
    [InlineData("issuer expired", "\"CN=Policy, O=Example\" expired at")]
    [InlineData("issuer not a CA", "\"CN=Policy, O=Example\" is not a CA certificate")]
    [InlineData("issuer weak", "has a weak key (RSA, 1024 bits)")]
    [InlineData("weak", "PrivateKey is an RSA key of 1024 bits")]
    [InlineData("other curve", "not on the named curve P-256 or P-384")]
    [InlineData("root missing", "no certificate \"CN=Example Root, O=Example\" that signed \"CN=Mesh, O=Example\"")]
    [InlineData("root of the same name", "the chain is incomplete")]
    [InlineData("signed by another key", "a signature in the chain is invalid")]
    [InlineData("path length", "path length constraint is exceeded")]
    [InlineData("name constraints", "name constraints must permit URIs with the host")]
    [InlineData("server use only", "must allow both serverAuth and clientAuth")]
    [InlineData("too long", "longer than 6 certificates")]
    [InlineData("the root itself", "is self-signed and must have exactly one URI SAN")]
    public void Import_UnusableChain_NamesTheCause(string fault, string expected)
    {
        var ca = fault switch
        {
            "not a CA" => _root.Issue("Mesh", new() { IsCa = false }),
            "no keyCertSign" => _root.Issue("Mesh", new() { Usage = X509KeyUsageFlags.DigitalSignature }),
            "expired" => _root.Issue("Mesh", new() { FromDay = -9, UntilDay = -1 }),
            "not yet valid" => _root.Issue("Mesh", new() { FromDay = 1 }),
            "about to expire" => _root.Issue("Mesh", new() { UntilDay = 1 }),
            "issuer expired" => _root.Issue("Policy", new() { FromDay = -9, UntilDay = -1 }).Issue("Mesh"),
            "issuer not a CA" => _root.Issue("Policy", new() { IsCa = false }).Issue("Mesh"),
            "issuer weak" => _root.Issue("Policy", new() { Key = RsaKey(1024) }).Issue("Mesh"),
            "weak" => _root.Issue("Mesh", new() { Key = RsaKey(1024) }),
            "other curve" => _root.Issue("Mesh", new() { Key = ECDsa.Create(ECCurve.NamedCurves.nistP521) }),
            "root missing" => _root.Issue("Mesh") with { Issuer = null },
            "root of the same name" => _root.Issue("Mesh") with { Issuer = ExternalCa.Root(options: new() { Key = RSA.Create(2048) }) },
            "signed by another key" => (_root with { Key = ExternalCa.Root().Key }).Issue("Mesh"),
            "path length" => _root.Issue("Policy").Issue("Mesh"),
            "name constraints" => _root.Issue("Policy", new() { Extension = PermitUris(".example.com") }).Issue("Mesh"),
            "server use only" =>
                _root.Issue("Mesh", new() { Extension = new X509EnhancedKeyUsageExtension([new("1.3.6.1.5.5.7.3.1")], false) }),
            "too long" => Enumerable.Range(0, 6).Aggregate(_root, (issuer, tier) => issuer.Issue($"Tier {tier}", new())),
            _ => _root,
        };

        Assert.Contains(expected, Assert.Throws<FormatException>(() => Import(ca)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_Sha1Signature_IsRejected()
    {
        var (chain, key) = await IssueWithOpenSslAsync(_root, "-sha1");

        Assert.Contains("has a weak signature", Assert.Throws<FormatException>(() => Import(chain, key)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_RsaPssSignature_IsAccepted()
    {
        var root = ExternalCa.Root(options: new() { Key = RSA.Create(2048) });
        var (chain, key) = await IssueWithOpenSslAsync(root, "-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:max");

        await AssertOpenSslVerifiesAsync(Present(Import(chain, key)), root.Pem);
    }

    private async Task<(string Chain, string Key)> IssueWithOpenSslAsync(ExternalCa root, params string[] options)
    {
        var key = root.Issue("Only its key is used").KeyPem;
        var certificate = await OpenSsl.RunAsync(
        [
            "req", "-x509", "-key", Write(key), "-subj", "/CN=Mesh", "-addext", "keyUsage=critical,keyCertSign",
            "-CA", Write(root.Pem), "-CAkey", Write(root.KeyPem), .. options,
        ]);
        Assert.Contains("BEGIN CERTIFICATE", certificate, StringComparison.Ordinal);
        return (certificate + root.Pem, key);
    }

    private static RSA RsaKey(int bits) => RSA.Create(bits);

    private static X509Extension PermitUris(string host)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        using (writer.PushSequence(new Asn1Tag(TagClass.ContextSpecific, 0)))
        using (writer.PushSequence())
        {
            writer.WriteOctetString(Encoding.ASCII.GetBytes(host), new Asn1Tag(TagClass.ContextSpecific, 6));
        }

        return new X509Extension("2.5.29.30", writer.Encode(), critical: true);
    }
}
