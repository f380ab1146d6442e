using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Settings.Tests.Edge;

/// <summary>What OpenSSL's client sees of a listener's certificates.</summary>
public sealed class HandshakeTests(Apps apps) : EdgeMesh(apps)
{
    [Theory]
    [InlineData("ecdsa rsa", "", "ecdsa")]
    [InlineData("ecdsa rsa", "-sigalgs rsa_pss_rsae_sha256", "rsa")]
    [InlineData("ecdsa rsa", "-tls1_2 -cipher ECDHE-RSA-AES128-GCM-SHA256", "rsa")]
    [InlineData("rsa ecdsa", "", "rsa")]
    [InlineData("rsa ecdsa", "-sigalgs ecdsa_secp256r1_sha256", "ecdsa")]
    [InlineData("rsa ecdsa", "-tls1_2 -cipher ECDHE-ECDSA-AES128-GCM-SHA256", "ecdsa")]
    public async Task ListenerWithBothKindsOfKey_ServesTheFirstThatTheClientCanVerify(string kinds, string clientOptions, string served)
    {
        await ServeAsync($"CertFiles: [{string.Join(", ", kinds.Split(' ').Select(kind => Write(Bundle(kind))))}]");

        Assert.Matches($"subject=CN ?= ?{served}", await HandshakeAsync(clientOptions));
    }

    [Theory]
    [InlineData("-tls1_2", "\n")]
    [InlineData("-tls1_3", "\n")]
    [InlineData("-tls1_3", "\n\uFEFF")]
    [InlineData("-tls1_3", "")]
    public async Task ClientCas_AreAllNamed_HoweverTheirFilesWereJoined(string version, string joint)
    {
        using X509Certificate2 first = SelfSigned("first"), second = SelfSigned("second");
        var authorities = Write(first.ExportCertificatePem() + joint + second.ExportCertificatePem());
        await ServeAsync($"CertFiles: [$bundleFile], ClientCAFile: {authorities}, AllowUnverifiedClients: true");

        Assert.Matches(@"Acceptable client certificate CA names\s+CN ?= ?first\s+CN ?= ?second", await HandshakeAsync(version));
    }

    private static X509Certificate2 SelfSigned(string name)
    {
        using AsymmetricAlgorithm key = name == "rsa" ? RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = key is RSA rsa
            ? new CertificateRequest($"CN={name}", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new CertificateRequest($"CN={name}", (ECDsa)key, HashAlgorithmName.SHA256);
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddHours(1));
    }

    private static string Bundle(string kind)
    {
        using var certificate = SelfSigned(kind);
        using var key = (AsymmetricAlgorithm?)certificate.GetRSAPrivateKey() ?? certificate.GetECDsaPrivateKey()!;
        return $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    private string Write(string text)
    {
        var path = Apps.Credentials.Folder.File($"{Guid.NewGuid():N}.pem");
        File.WriteAllText(path, text);
        return path;
    }

    private Task ServeAsync(string listener) =>
        StartAsync($"attached-listeners g Listeners: [{{{listener}}}];" + Route($"Rules: [{{{ToPlain}}}], {Plain}"));

    private async Task<string> HandshakeAsync(string options)
    {
        Assert.SkipWhen(Programs.Find("openssl") is null, "openssl is not installed");
        var command = $"exec openssl s_client -connect 127.0.0.1:{Mesh.Port("port")} -servername shop.test {options} </dev/null";
        await using var client = ProgramProcess.Start("openssl", "/bin/sh", ["-c", command]);
        await client.WaitForExitAsync();
        return client.Output;
    }
}
