using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Startup;

public sealed class HttpsTests : IDisposable
{
    private const string ServerAuth = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuth = "1.3.6.1.5.5.7.3.2";
    private static readonly HostPort AnyPort = new("127.0.0.1", 0);

    private readonly TemporaryFolder _folder = new();
    private readonly ExternalCa _root = ExternalCa.Root();

    private HttpsSettings Files => new(AnyPort) { CertificateFile = _folder.File("cert.pem"), KeyFile = _folder.File("key.pem") };

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task MeshCertificate_OnBothTlsPorts_NamesTheAdvertisedAddressAndExtraSans()
    {
        await using var server = await TestServer.StartAsync(change: s => s with
        {
            Https = new HttpsSettings(AnyPort),
            Advertise = "127.0.0.9",
            SubjectNames = ["mesh.example.test", "*.lb.example.test", "2001:db8::7"],
        });

        foreach (var port in new[] { server.Server.GrpcPort, server.Server.HttpsPort })
        {
            var (served, status) = await GetAsync(port);
            Assert.Equal("HTTP/1.1 200 OK", status);
            Assert.All(
                ["127.0.0.9", "127.0.0.1", "localhost", "mesh.example.test", "a.lb.example.test", "2001:db8::7"],
                name => Assert.True(served[0].MatchesHostname(name), name));
            Assert.False(served[0].MatchesHostname("other.example.test"));
        }
    }

    [Fact]
    public void SubjectNames_WildcardListeners_IncludeTheDerivedAddress()
    {
        var settings = ServerSettings.From(Parse("--data-dir d"));

        Assert.Contains(ServerIdentity.Of(settings).Address, AdvertisedAddress.SubjectNames(settings));
        Assert.DoesNotContain("0.0.0.0", AdvertisedAddress.SubjectNames(settings));
    }

    [Fact]
    public async Task OperatorCertificate_IsServedWithItsChainAndReloaded_AndClientsAreVerified()
    {
        var issuer = _root.Issue("Issuing CA");
        Install(Leaf(issuer, "first", ServerAuth));
        var settings = Files with { ClientCaPath = _folder.File("ca.pem") };
        await File.WriteAllTextAsync(settings.ClientCaPath, _root.Pem);
        await using var server = await TestServer.StartAsync(change: s => s with { Https = settings });
        var (port, client) = (server.Server.HttpsPort, Leaf(issuer, "client", ClientAuth));

        var (served, status) = await GetAsync(port, client);
        Assert.Equal("HTTP/1.1 200 OK", status);
        Assert.Equal(["first", "Issuing CA"], served.Select(Name));
        Assert.Null((await GetAsync(port)).Status);
        Assert.Null((await GetAsync(port, Leaf(ExternalCa.Root("Other"), "stranger", ClientAuth))).Status);
        Assert.Null((await GetAsync(port, Leaf(issuer, "server", ServerAuth))).Status);
        Assert.Null((await GetAsync(port, Leaf(issuer, "expired", ClientAuth, untilDay: -0.1))).Status);
        Assert.NotEqual("first", Name((await GetAsync(server.Server.GrpcPort)).Served[0]));

        // An intermediate alone is a trust anchor: neither its sibling nor a copy of its name and key ID is.
        Install(Leaf(issuer, "second", ServerAuth));
        await File.WriteAllTextAsync(settings.ClientCaPath, issuer.Pem);
        await server.MustPutAsync("/v1/agent/reload");

        (served, status) = await GetAsync(port, client);
        Assert.Equal(("second", "HTTP/1.1 200 OK"), (Name(served[0]), status));
        Assert.Null((await GetAsync(port, Leaf(_root.Issue("Sibling CA"), "client", ClientAuth))).Status);
        Assert.Null((await GetAsync(port, Leaf(client, "issued by a leaf", ClientAuth))).Status);
        using var otherKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        Assert.Null((await GetAsync(port, Leaf(issuer with { Key = otherKey }, "forged", ClientAuth))).Status);
    }

    [Theory]
    [InlineData("mismatch", "not the RSA or ECDSA key")]
    [InlineData("empty", "no PEM certificate found")]
    [InlineData("truncated", "truncated or malformed")]
    [InlineData("missing", "Could not find file")]
    [InlineData("encrypted", "is encrypted")]
    [InlineData("expired", "expired at")]
    [InlineData("client", "does not include serverAuth")]
    [InlineData("huge", "larger than 1 MiB")]
    public void Reload_BadReplacement_KeepsTheOldCertificateAndLogsWhyOnce(string fault, string reason)
    {
        var (time, log) = (new ManualTimeProvider(TimeProvider.System.GetUtcNow()), new ErrorLog());
        Install(Leaf(_root, "old", ServerAuth));
        using var credentials = new HttpsCredentials(Files, time, log);
        var next = Leaf(_root, "new", fault == "client" ? ClientAuth : ServerAuth, fault == "expired" ? -0.1 : 30);

        Install(next);
        Action replace = fault switch
        {
            "mismatch" => () => File.WriteAllText(Files.KeyFile!, _root.KeyPem),
            "empty" => () => File.WriteAllText(Files.CertificateFile!, ""),
            "truncated" => () => File.WriteAllText(Files.CertificateFile!, next.ChainPem[..^100]),
            "missing" => () => File.Delete(Files.KeyFile!),
            "encrypted" => () => File.WriteAllText(Files.KeyFile!, next.EncryptedKeyPem("secret")),
            "huge" => () => File.AppendAllText(Files.CertificateFile!, new string('\n', 1 << 20)),
            _ => () => Install(next),
        };
        replace();
        time.Advance(HttpsCredentials.PollInterval);
        time.Advance(HttpsCredentials.PollInterval);

        Assert.Equal("old", Served(credentials));
        Assert.Contains(reason, Assert.Single(log.Errors), StringComparison.Ordinal);

        Install(Leaf(_root, "good", ServerAuth));
        time.Advance(HttpsCredentials.PollInterval);
        Assert.Equal("good", Served(credentials));
    }

    [Theory]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("us-ascii", "\n")]
    public void Load_OneFileWithKeyCommentsAndByteOrderMark_IsRead(string encoding, string newline)
    {
        using var key = RSA.Create(2048);
        var leaf = _root.Issue("rsa", new ExternalCa.Options { IsCa = false, Usage = X509KeyUsageFlags.DigitalSignature, Key = key });
        var text = $"{key.ExportRSAPrivateKeyPem()}\nsubject=CN=rsa\n{leaf.ChainPem.TrimEnd()}".ReplaceLineEndings(newline);
        File.WriteAllText(Files.CertificateFile!, text, Encoding.GetEncoding(encoding));

        using var credentials = new HttpsCredentials(
            Files with { KeyFile = Files.CertificateFile, ClientCaPath = _folder.Path }, TimeProvider.System, new ErrorLog());

        Assert.Equal("rsa", Served(credentials));
    }

    [Fact]
    public void Load_MissingFile_FailsTheStart()
    {
        var error = Assert.Throws<StartupException>(
            () => new HttpsCredentials(Files, TimeProvider.System, NullLogger<HttpsCredentials>.Instance));

        Assert.Contains(Files.CertificateFile!, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task HttpsOnly_WithTls13_HasNoPlaintextPortAndRefusesTls12()
    {
        await using var server = await TestServer.StartAsync(
            change: s => s with { HttpEnabled = false, Https = new HttpsSettings(AnyPort), RequiresTls13 = true });

        Assert.Equal(server.Server.HttpsPort, server.Server.HttpPort);
        Assert.Equal("HTTP/1.1 200 OK", (await GetAsync(server.Server.HttpsPort)).Status);
        Assert.Null((await GetAsync(server.Server.HttpsPort, protocols: SslProtocols.Tls12)).Status);
        Assert.Null((await GetAsync(server.Server.GrpcPort, protocols: SslProtocols.Tls12)).Status);
    }

    [Theory]
    [InlineData("--tls-cert-file c --tls-key-file k", "--tls-cert-file requires --https-addr")]
    [InlineData("--tls-verify-incoming", "--tls-verify-incoming requires --https-addr")]
    [InlineData("--https-only", "--https-only requires --https-addr")]
    [InlineData("--https-only --https-addr :1 --http-addr :2", "cannot be used with --http-addr")]
    [InlineData("--https-addr :1 --tls-cert-file c", "must be set together")]
    [InlineData("--https-addr :1 --tls-verify-incoming", "requires --tls-ca-file")]
    [InlineData("--tls-verify-incoming=", "tls-verify-incoming")]
    [InlineData("--acl-enabled=", "acl-enabled")]
    [InlineData("--tls-san https://a", "must be an IP address or an ASCII DNS name")]
    public void Options_WithoutEffectOrInvalid_AreRefused(string line, string message) => Assert.Contains(
        message, Assert.Throws<StartupException>(() => ServerSettings.From(Parse($"--data-dir d {line}"))).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("--insecure-no-acl", "ACLs are disabled and the API listens on 0.0.0.0:8500 (HTTP), 0.0.0.0:8503 (gRPC).")]
    [InlineData("--dev --insecure-no-acl --etcd-addr [::]:2379", "ACLs are disabled and the API listens on [::]:2379 (etcd).")]
    [InlineData("--dev --insecure-no-acl --http-also 192.0.2.1:80", "192.0.2.1:80 (HTTP)")]
    [InlineData("--dev --insecure-no-acl --https-addr :1", "0.0.0.0:1 (HTTPS)")]
    [InlineData("--advertise-addr 192.0.2.1", "Other hosts cannot reach this server")]
    [InlineData("", null)]
    [InlineData("--dev --https-addr 127.0.0.1:1 --tls-ca-file c", "has no effect without --tls-verify-incoming")]
    [InlineData("--acl-enabled --https-only --https-addr :1 --tls-ca-file c --tls-verify-incoming", "; 0.0.0.0:8503 (gRPC) can be used")]
    [InlineData("--dev --https-addr :1 --tls-ca-file c --tls-verify-incoming", null)]
    [InlineData("--acl-enabled", null)]
    [InlineData("--dev", null)]
    public void Warnings_NameTheUnprotectedListeners(string line, string? warning)
    {
        var values = Parse($"--data-dir d {line}");

        var warnings = SecurityWarnings.Of(ServerSettings.From(values), values);

        if (warning is null)
            Assert.Empty(warnings);
        else
            Assert.Contains(warning, Assert.Single(warnings), StringComparison.Ordinal);
    }

    private static OptionValues Parse(string line) => ServerOptions.Schema
        .Parse(new ProcessEnvironment(line.Trim().Split(' '), new Dictionary<string, string>(), Stream.Null, Stream.Null)).Values!;

    private static string Name(X509Certificate2 certificate) => certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);

    private static string Served(HttpsCredentials credentials) =>
        Name(credentials.Handshake(() => throw new InvalidOperationException()).ServerCertificateContext!.TargetCertificate);

    private static ExternalCa Leaf(ExternalCa issuer, string name, string purpose, double untilDay = 30) => issuer.Issue(
        name,
        new ExternalCa.Options
        {
            IsCa = false,
            Usage = X509KeyUsageFlags.DigitalSignature,
            FromDay = -0.5,
            UntilDay = untilDay,
            Extension = new X509EnhancedKeyUsageExtension([new Oid(purpose)], critical: false),
        });

    /// <returns>The certificates that the server sent, and its status line; null if it refused the connection.</returns>
    private static async Task<(List<X509Certificate2> Served, string? Status)> GetAsync(
        int port, ExternalCa? client = null, SslProtocols protocols = SslProtocols.None)
    {
        List<X509Certificate2> served = [];
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port);
        await using var tls = new SslStream(socket.GetStream());
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            EnabledSslProtocols = protocols,
            AllowTlsResume = false,
            ClientCertificateContext = client is null ? null : SslStreamCertificateContext.Create(
                client.Certificate.CopyWithPrivateKey((ECDsa)client.Key), [client.Issuer!.Certificate], offline: true),
            RemoteCertificateValidationCallback = (_, _, chain, _) =>
            {
                served.AddRange(chain!.ChainElements.Select(e => X509CertificateLoader.LoadCertificate(e.Certificate.RawData)));
                return served.Count > 0;
            },
        };
        try
        {
            await tls.AuthenticateAsClientAsync(options);
            await tls.WriteAsync("GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
            using var reader = new StreamReader(tls, leaveOpen: true);
            return (served, await reader.ReadLineAsync());
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return (served, null);
        }
    }

    private void Install(ExternalCa leaf)
    {
        File.WriteAllText(Files.CertificateFile!, leaf.ChainPem);
        File.WriteAllText(Files.KeyFile!, leaf.KeyPem);
    }

    private sealed class ErrorLog : ILogger<HttpsCredentials>
    {
        public List<string> Errors { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (logLevel == LogLevel.Error)
                Errors.Add(formatter(state, exception));
        }
    }
}
