using System.Net;
using System.Net.Http.Json;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>
/// A running mesh moves from EC to RSA, back to EC and on to an imported intermediate without a failed request or handshake.
/// </summary>
public sealed class ExternalCaTests
{
    private const string Roots = "/v1/connect/ca/roots";

    [Fact]
    public async Task RotateToRsaAndBackThenImport_UnderLoad_NothingFailsAndSidecarsChainToTheOrganisationsRoot()
    {
        Assert.SkipUnless(OpenSslClient.IsInstalled, "openssl is not installed");
        await using var mesh = await MeshHarness.StartAsync("--leaf-ttl", "20s");
        await mesh.AddSidecarAsync("api-1", "api", mesh.Keep(await EchoApp.StartAsync("api-1")).Port, "--protocol", "http");
        await mesh.ExtendConnectTimeoutAsync("api");
        var port = FreePorts.Next();
        var web = mesh.Keep(await FakeApp.SayingAsync("web"));
        await mesh.AddSidecarAsync("web-1", "web", web.Port, "--protocol", "http", "--upstream", $"api:{port}");
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        await Eventually.HoldsAsync(
            "api responds", async () => (await client.GetStringAsync("/")).StartsWith("api-", StringComparison.Ordinal));

        var root = ExternalCa.Root();
        var intermediate = root.Issue("Policy", new()).Issue("Mesh");
        string Write(string name, string text)
        {
            File.WriteAllText(Path.Combine(mesh.Folder, name), text);
            return Path.Combine(mesh.Folder, name);
        }

        var load = new Load(client, pause: TimeSpan.FromMilliseconds(50));
        await using (load)
        {
            await RotateAsync(mesh, "rsa", "rotate", "--key-type", "rsa");
            await RotateAsync(mesh, "ec", "rotate", "--key-type", "ec");
            await RotateAsync(
                mesh, "ec", "import", "--cert", Write("chain.pem", intermediate.ChainPem),
                "--key", Write("ca.key", intermediate.EncryptedKeyPem("the secret")), "--password-file", Write("password", "the secret\n"));
            var before = load.Total;
            await Eventually.HoldsAsync("requests continue", () => Task.FromResult(load.Total > before + 20));
        }

        Assert.Empty(load.Failures);
        Assert.DoesNotContain("the secret", mesh.Server.Process.Output, StringComparison.Ordinal);
        var identity = (await OpenSslClient.LeafAsync(mesh, "web"))[..4];
        var output = await OpenSslClient.GetAsync(
            mesh.Sidecars["api-1"].Ports["inbound"], [.. identity, "-CAfile", Write("org.pem", root.Pem), "-verify_return_error"]);
        Assert.Contains("Verify return code: 0 (ok)", output, StringComparison.Ordinal);
        Assert.Contains("HTTP/1.1 200", output, StringComparison.Ordinal);
    }

    /// <summary>Runs the command, then opens new connections to both sidecars until they present leaves of the new root.</summary>
    private static async Task RotateAsync(MeshHarness mesh, string keyType, params string[] command)
    {
        var (code, output) = await Ctl.RunAsync(mesh, ["ca", .. command]);
        Assert.True(code == 0, output);
        var roots = (await mesh.Server.Http.GetFromJsonAsync<JsonElement>(Roots)).GetProperty("Roots");
        var next = roots.EnumerateArray().Single(r => output.Contains(r.GetProperty("ID").GetString()!, StringComparison.Ordinal));
        Assert.Equal(keyType, next.GetProperty("PrivateKeyType").GetString());

        var keyId = next.GetProperty("SigningKeyID").GetString()!.Replace(":", "", StringComparison.Ordinal);
        var failures = new List<Exception>();
        await Eventually.HoldsAsync("both sidecars use the new root", async () =>
        {
            try
            {
                await Task.Delay(TimeSpan.FromMilliseconds(200));
                return await HandshakeAsync(mesh, "api-1") == keyId & await HandshakeAsync(mesh, "web-1") == keyId;
            }
            catch (Exception e)
            {
                // Eventually would retry and hide it.
                failures.Add(e);
                return true;
            }
        }, TimeSpan.FromMinutes(2));
        Assert.Empty(failures);
    }

    /// <summary>One request on a new mTLS connection. Returns the authority key identifier of the sidecar's leaf.</summary>
    private static async Task<string> HandshakeAsync(MeshHarness mesh, string sidecar)
    {
        var own = await mesh.Server.Http.GetFromJsonAsync<JsonElement>("/v1/agent/connect/ca/leaf/web");
        var (pem, chain) = (own.GetProperty("CertPEM").GetString(), new X509Certificate2Collection());
        chain.ImportFromPem(pem);
        using var leaf = X509Certificate2.CreateFromPem(pem, own.GetProperty("PrivateKeyPEM").GetString());
        var roots = await mesh.Server.Http.GetFromJsonAsync<JsonElement>(Roots);
        var bundle = new TrustBundle(
            TrustDomain.Parse(roots.GetProperty("TrustDomain").GetString()!),
            [.. roots.GetProperty("Roots").EnumerateArray()
                .Select(r => X509Certificate2.CreateFromPem(r.GetProperty("RootCert").GetString()).RawData)]);

        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, mesh.Sidecars[sidecar].Ports["inbound"]);
        await using var tls = new SslStream(socket.GetStream());
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = sidecar,
            ApplicationProtocols = [SslApplicationProtocol.Http11],
            AllowTlsResume = false,
            ClientCertificateContext = SslStreamCertificateContext.Create(leaf, chain, offline: true),
            RemoteCertificateValidationCallback = (_, peer, sent, _) => SvidVerifier.For(bundle)
                .Verify(peer as X509Certificate2, sent?.ChainPolicy.ExtraStore, DateTimeOffset.UtcNow, SvidUsage.Server).Accepted,
        });

        // With TLS 1.3, only a response shows that the sidecar accepted the client's certificate.
        await tls.WriteAsync("GET / HTTP/1.1\r\nHost: api\r\nConnection: close\r\n\r\n"u8.ToArray());
        await tls.ReadExactlyAsync(new byte[1]).AsTask().WaitAsync(Eventually.DefaultTimeout);
        var issuer = ((X509Certificate2)tls.RemoteCertificate!).Extensions.OfType<X509AuthorityKeyIdentifierExtension>().Single();
        return Convert.ToHexStringLower(issuer.KeyIdentifier!.Value.Span);
    }
}
