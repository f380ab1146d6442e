using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Ca.Tests;

public sealed class KeyTypeTests : CaFixture
{
    [Theory]
    [InlineData("ec", 384, "1.2.840.10045.4.3.3")]
    [InlineData("rsa", 2048, "1.2.840.113549.1.1.11")]
    [InlineData("rsa", 3072, "1.2.840.113549.1.1.11")]
    [InlineData("rsa", 4096, "1.2.840.113549.1.1.11")]
    public async Task Rotate_FromTheDefaultKeyAndBack_LeavesVerifyUnderBothRoots(string type, int bits, string signatureOid)
    {
        var first = Generate();
        var second = CrossSign(Generate(new KeySpec(type, bits)), by: first);
        var third = CrossSign(Generate(), by: second);

        Assert.Equal(new KeySpec(type, bits), RootDescription.FromDer(second.Certificate.Span).Key);
        Assert.Equal(signatureOid, Present(second).TargetCertificate.SignatureAlgorithm.Value);
        foreach (var (signer, trusted) in new[] { (second, first), (second, second), (third, second), (third, third) })
        {
            Assert.Equal(SvidError.None, Verify(Present(signer), trusted));
            await AssertOpenSslVerifiesAsync(Present(signer), RootDescription.FromDer(trusted.Certificate.Span).Pem);
        }
    }

    [Theory]
    [InlineData("rsa", 1024)]
    [InlineData("rsa", 256)]
    [InlineData("ec", 2048)]
    [InlineData("ed25519", 256)]
    public void CreateRoot_UnsupportedKey_Throws(string type, int bits) =>
        Assert.Throws<ArgumentException>(() => Generate(new KeySpec(type, bits)));
}
