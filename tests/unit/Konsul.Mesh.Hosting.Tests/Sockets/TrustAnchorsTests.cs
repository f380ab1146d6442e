using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Hosting.Tests.Sockets;

/// <summary>A client whose CA file holds only an issuing CA.</summary>
public sealed class TrustAnchorsTests
{
    private const string Host = "vault.corp.test";

    private readonly ExternalCa _root = ExternalCa.Root();

    [Fact]
    public async Task Server_OfThatCa_IsAccepted()
    {
        var issuing = _root.Issue("Issuing");

        Assert.Null(await RefusalAsync(issuing, signer: issuing, Host));
        Assert.Null(await RefusalAsync(_root, signer: issuing, Host));
    }

    [Fact]
    public async Task Server_OfAnotherCaOrNameOrTime_IsRefusedWithTheReason()
    {
        var issuing = _root.Issue("Issuing");
        var forger = issuing with { Key = ECDsa.Create(ECCurve.NamedCurves.nistP256) };
        var expired = _root.Issue("Expired", new() { FromDay = -3, UntilDay = -1 });

        Assert.Contains("PartialChain", await RefusalAsync(issuing, signer: _root.Issue("Sibling"), Host));
        Assert.Contains("NotSignatureValid", await RefusalAsync(issuing, signer: forger, Host));
        Assert.Contains("NameMismatch", await RefusalAsync(issuing, signer: issuing, "other.corp.test"));
        Assert.Contains("NotTimeValid", await RefusalAsync(expired, signer: expired, Host));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_WithoutItsIssuer_CausesNoDownload(bool hasRoots)
    {
        using var server = new IncompleteChainServer();
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.Port);
        await using var tls = new SslStream(client.GetStream());
        var options = new SslClientAuthenticationOptions { TargetHost = "127.0.0.1" };

        options.Trusting(hasRoots ? [_root.Certificate] : null);

        await Assert.ThrowsAsync<AuthenticationException>(() => tls.AuthenticateAsClientAsync(options));
        Assert.Equal(0, server.Downloads);
    }

    private static async Task<string?> RefusalAsync(ExternalCa trusted, ExternalCa signer, string dialedName)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var accepted = await listener.AcceptTcpClientAsync();
        await using var server = new SslStream(accepted.GetStream());
        await using var tls = new SslStream(client.GetStream());

        var context = TlsCertificate.CreateContext(LeafOf(signer), [signer.Certificate]);
        var serving = server.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificateContext = context });
        var options = new SslClientAuthenticationOptions { TargetHost = dialedName, AllowTlsResume = false }
            .Trusting([trusted.Certificate]);
        var failure = await Record.ExceptionAsync(() => tls.AuthenticateAsClientAsync(options));
        client.Close();
        await Record.ExceptionAsync(() => serving);
        return failure is null ? null : TlsFailure.ReasonOf(Assert.IsType<AuthenticationException>(failure));
    }

    private static X509Certificate2 LeafOf(ExternalCa signer)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={Host}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(Host);
        request.CertificateExtensions.Add(names.Build());
        var (issuer, generator) = (signer.Certificate, X509SignatureGenerator.CreateForECDsa((ECDsa)signer.Key));
        return request.Create(issuer.SubjectName, generator, issuer.NotBefore, issuer.NotAfter, [1]).CopyWithPrivateKey(key);
    }
}
