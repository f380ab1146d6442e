using System.Security.Cryptography;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Ca.Tests.Importing;

/// <summary>Keys and certificates in the forms in which OpenSSL and editors save them.</summary>
public sealed class PemInputTests : CaFixture
{
    private const string Password = "pässword 密";
    private static readonly ExternalCa Ec = ExternalCa.Root().Issue("Mesh");
    private static readonly ExternalCa Rsa = ExternalCa.Root().Issue("Mesh", new() { Key = RSA.Create(2048) });

    [Theory]
    [InlineData("pkey -traditional", false)]
    [InlineData("pkey -text", false)]
    [InlineData("pkey -traditional -aes256", true)]
    [InlineData("pkcs8 -topk8", true)]
    [InlineData("pkcs8 -topk8 -v2 des3 -v2prf hmacWithSHA1", true)]
    [InlineData("pkcs8 -topk8 -v2 aes128 -v2prf hmacWithSHA512", true)]
    [InlineData("pkcs8 -topk8 -v1 PBE-SHA1-3DES", true)]
    public async Task Key_ConvertedByOpenSsl_IsRead(string command, bool encrypted)
    {
        foreach (var ca in new[] { Ec, Rsa })
        {
            string[] password = encrypted ? ["-passout", $"file:{Write(Password)}"] : [];
            var key = await OpenSsl.RunAsync([.. command.Split(' '), "-in", Write(ca.KeyPem), .. password]);

            AssertImported(ca, Import(ca.ChainPem, key, Password));
            if (encrypted)
            {
                AssertRejected("wrong password", ca.ChainPem, key, "not the secret");
                AssertRejected("no password was given", ca.ChainPem, key);
            }
        }
    }

    [Fact]
    public async Task KeyAndChain_ExportedFromPkcs12_AreReadFromOneText()
    {
        var archive = Write("");
        await OpenSsl.RunAsync(
            "pkcs12", "-export", "-in", Write(Rsa.ChainPem), "-inkey", Write(Rsa.KeyPem), "-passout", "pass:x", "-out", archive);
        var text = await OpenSsl.RunAsync("pkcs12", "-in", archive, "-passin", "pass:x", "-passout", "pass:other");

        Assert.Contains("Bag Attributes", text, StringComparison.Ordinal);
        AssertImported(Rsa, Import(text, text, "other"));
    }

    [Fact]
    public async Task Chain_AsPkcs7_IsRead() =>
        AssertImported(Ec, Import(await OpenSsl.RunAsync("crl2pkcs7", "-nocrl", "-certfile", Write(Ec.ChainPem)), Ec.KeyPem));

    [Fact]
    public async Task Key_AfterEcParameters_IsRead() =>
        AssertImported(
            Ec, Import(Ec.ChainPem, await OpenSsl.RunAsync("ecparam", "-name", "prime256v1") + ((ECDsa)Ec.Key).ExportECPrivateKeyPem()));

    [Theory]
    [InlineData("\n", "\r\n")]
    [InlineData("\n", "\r")]
    [InlineData("\n", " \n\n\t")]
    [InlineData("\n", "")]
    [InlineData("\n", " ")]
    [InlineData("-----BEGIN", "\uFEFF-----BEGIN")]
    public void Text_AsEditorsSaveIt_IsRead(string from, string to)
    {
        string Edit(string pem) => pem.Replace(from, to, StringComparison.Ordinal);

        AssertImported(Ec, Import(Edit(Ec.ChainPem), Edit(Ec.EncryptedKeyPem(Password)), Password));
    }

    [Fact]
    public void Text_Damaged_NamesTheCause()
    {
        AssertRejected("RootCert: PEM block 2 (CERTIFICATE) has no matching END line", Ec.ChainPem[..^40], Ec.KeyPem);
        AssertRejected("PrivateKey: PEM block 1 (PRIVATE KEY) is not valid base64", Ec.ChainPem, Ec.KeyPem.Insert(40, "*"));
        AssertRejected("not a valid X.509 certificate", Ec.ChainPem + PemEncoding.WriteString("CERTIFICATE", [0x30, 9, 1]), Ec.KeyPem);
        AssertRejected("not a valid PKCS#8, PKCS#1 or SEC 1 key", Ec.ChainPem, PemEncoding.WriteString("PRIVATE KEY", [1, 2, 3]));
        AssertRejected("not a valid encrypted PKCS#8 key", Ec.ChainPem, PemEncoding.WriteString("ENCRYPTED PRIVATE KEY", [1, 2]), Password);
        AssertRejected("contains 2 private keys", Ec.ChainPem, Ec.KeyPem + Rsa.KeyPem);
        AssertRejected("PrivateKey is not the key of any certificate", Ec.ChainPem, Rsa.KeyPem);
        AssertRejected("limited to 65536 characters", Ec.ChainPem + new string(' ', 65536), Ec.KeyPem);
    }

    [Fact]
    public async Task Key_Unsupported_NamesTheCause()
    {
        var scrypt = await OpenSsl.RunAsync("pkcs8", "-topk8", "-scrypt", "-in", Write(Ec.KeyPem), "-passout", "pass:the secret");
        var slow = await OpenSsl.RunAsync("pkcs8", "-topk8", "-iter", "2000001", "-in", Write(Ec.KeyPem), "-passout", "pass:the secret");

        AssertRejected("re-encrypt it with PBKDF2", Ec.ChainPem, scrypt, "the secret");
        AssertRejected("more than 2000000 iterations", Ec.ChainPem, slow, "the secret");
        AssertRejected("unsupported algorithm", Ec.ChainPem, await OpenSsl.RunAsync("genpkey", "-algorithm", "ed25519"));
    }

    [Fact]
    public void Input_WithOneBitFlipped_IsImportedOrRejectedCleanly()
    {
        static IEnumerable<string> Flips(string label, byte[] der) => Enumerable.Range(0, der.Length).Where(i => i % 7 == 0)
            .Select(i => PemEncoding.WriteString(label, [.. der[..i], (byte)(der[i] ^ 1), .. der[(i + 1)..]]));
        Exception?[] errors =
        [
            .. Flips("CERTIFICATE", Ec.Certificate.RawData).Select(ca => Record.Exception(() => Import(ca + Ec.Issuer!.Pem, Ec.KeyPem))),
            .. Flips("CERTIFICATE", Ec.Issuer!.Certificate.RawData)
                .Select(root => Record.Exception(() => Import(Ec.Pem + root, Ec.KeyPem))),
            .. Flips("PRIVATE KEY", Ec.Key.ExportPkcs8PrivateKey()).Select(key => Record.Exception(() => Import(Ec.ChainPem, key))),
        ];

        Assert.Contains(errors, e => e is not null);
        Assert.All(errors.OfType<Exception>(), e => Assert.True(e is FormatException, e.ToString()));
    }

    private static void AssertImported(ExternalCa ca, SealedRoot root) =>
        Assert.Equal(ca.Certificate.RawData, Assert.Single(Present(root).IntermediateCertificates).RawData);

    private static void AssertRejected(string expected, string certificates, string key, string password = "")
    {
        var message = Assert.Throws<FormatException>(() => Import(certificates, key, password)).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", message, StringComparison.Ordinal);
    }
}
