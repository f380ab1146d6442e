using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Ca.Import;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Features.Issuers;

/// <summary>The vault provider against a real Vault.</summary>
[Trait("Suite", "long")]
public sealed class VaultIssuerTests : IAsyncLifetime
{
    private const string RootName = "Example Vault Root";
    private readonly TemporaryFolder _folder = new();
    private VaultProcess? _started;

    private VaultProcess Vault => _started!;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(VaultProcess.IsInstalled, "vault is not installed");
        _started = await VaultProcess.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_started is not null)
            await _started.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Api_ConsulsConfiguration_IsStoredEncryptedAndSurvivesARestartAndARoundTrip()
    {
        await Vault.NewRootAsync(RootName);
        var token = await Vault.NewTokenAsync();
        await using (var first = await StartAsync())
        {
            var response = await first.MustPutAsync(IssuerApi.Configuration, Provider(token));
            Assert.Contains("IntermediatePKIPath has no effect", response.Headers["X-Konsul-Warning"], StringComparison.Ordinal);
            await UntilSignedByAsync(first, RootName);
            await first.Server.SnapshotAsync();
        }

        var stored = Directory.EnumerateFiles(_folder.Path, "*", SearchOption.AllDirectories).SelectMany(File.ReadAllBytes).ToArray();
        Assert.Equal(-1, stored.AsSpan().IndexOf(Encoding.UTF8.GetBytes(token)));

        await using var server = await StartAsync();
        var configuration = await server.GetAsync(IssuerApi.Configuration);
        Assert.Equal("vault", configuration.Json.GetProperty("Provider").GetString());
        Assert.DoesNotContain(token, configuration.Text, StringComparison.Ordinal);
        await server.MustPutAsync(IssuerApi.Configuration, configuration.Text);
        Assert.Equal("retiring", (await server.GetAsync(IssuerApi.Rotation)).Json.GetProperty("Stage").GetString());

        await server.MustPutAsync(IssuerApi.Configuration, """{"Merge": true, "Config": {"PrivateKeyType": "rsa"}}""");
        await Eventually.HoldsAsync("the key is RSA", async () => (await server.IntermediateAsync())!.GetRSAPublicKey() is not null);
        var intermediate = (await server.IntermediateAsync())!;
        Assert.Equal($"CN={RootName}", intermediate.Issuer);
        Assert.Equal(DateTime.UtcNow.AddHours(48), intermediate.NotAfter.ToUniversalTime(), TimeSpan.FromMinutes(10));

        await server.MustPutAsync(IssuerApi.Configuration, """{"Provider": "consul"}""");
        await Eventually.HoldsAsync(
            "a generated root signs", async () => (await server.ActiveRootAsync()).GetProperty("Name").GetString() == AuthorityName.Root);
        Assert.Null(await server.ProblemAsync());
    }

    [Fact]
    public async Task Api_Unusable_IsRejectedAndChangesNothing()
    {
        var token = await Vault.NewTokenAsync();
        await using var server = await StartAsync();
        var before = (await server.GetAsync(IssuerApi.Roots)).Text + (await server.GetAsync(IssuerApi.Configuration)).Text;
        await AssertRejectedAsync(server, Provider(token), "generate or import one in Vault");
        await Vault.NewRootAsync(RootName);
        string[] noPolicy = ["default"];
        var powerless = (string)(await Vault.WriteAsync("auth/token/create", new { policies = noPolicy }))!["auth"]!["client_token"]!;

        await AssertRejectedAsync(server, Provider("hvs.wrong"), "Vault rejects the token");
        await AssertRejectedAsync(server, Provider(powerless), "sign-intermediate with 403: 1 error occurred: * permission denied");
        await AssertRejectedAsync(server, Provider(token, ("RootPKIPath", "other")), "other/ca/pem");
        await AssertRejectedAsync(server, Provider(token, ("RootPKIPath", "../sys")), "must be a mount");
        await AssertRejectedAsync(server, Provider(token, ("CAFile", "")), "cannot reach Vault");
        await AssertRejectedAsync(server, Provider(token, ("TLSServerName", "other.example")), "cannot reach Vault");
        await AssertRejectedAsync(server, Provider(token, ("Address", $"https://127.0.0.1:{FreePorts.Next()}")), "cannot reach Vault");
        await AssertRejectedAsync(server, Provider(token + "\r\nX: y"), "printable ASCII");
        await AssertRejectedAsync(server, Provider(""), "either a token or an auth method");

        Assert.Equal(before, (await server.GetAsync(IssuerApi.Roots)).Text + (await server.GetAsync(IssuerApi.Configuration)).Text);
        Assert.Null(await server.ProblemAsync());
        await server.MustPutAsync(IssuerApi.Configuration, Provider(token, ("CAFile", ""), ("TLSSkipVerify", true)));
    }

    [Fact]
    public async Task Api_Operator_CannotHaveAStoredTokenOrAFileSentElsewhere()
    {
        await Vault.NewRootAsync(RootName);
        await using var server = await StartAsync();
        await server.MustPutAsync(IssuerApi.Configuration, Provider(await Vault.NewTokenAsync(), ("TLSServerName", "localhost")));
        await UntilSignedByAsync(server, RootName);
        var elsewhere = $"http://127.0.0.1:{FreePorts.Next()}";
        var fromFile = new { Type = "jwt", Params = new { path = _folder.File("data.kek") } };

        await AssertRejectedAsync(server, $$"""{"Merge": true, "Config": {"Address": "{{elsewhere}}"} }""", "either a token or an auth");
        await AssertRejectedAsync(server, """{"Merge": true, "Config": {"TLSSkipVerify": true}}""", "either a token or an auth");
        await AssertRejectedAsync(server, Provider("", ("AuthMethod", fromFile)), "only be set in the servers' options");
        await AssertRejectedAsync(server, Provider("", ("AuthMethod", new { Type = "kubernetes" })), "only be set in the servers' options");
        await AssertRejectedAsync(server, Provider("a", ("CertFile", "c"), ("KeyFile", "k")), "only be set in the servers' options");
    }

    [Fact]
    public async Task Token_Renewable_OutlivesItsTtl()
    {
        await Vault.NewRootAsync(RootName);
        var token = await Vault.NewTokenAsync(ttl: "20s");
        await using var server = await StartAsync(Options() with { Token = token });

        // The first renewal is part of the first check.
        HashSet<string> renewals = [];
        await Eventually.HoldsAsync("the token is renewed again and again", async () =>
        {
            var renewal = (await Vault.WriteAsync("auth/token/lookup", new { token }))!["data"]!["last_renewal"];
            return renewal is not null && renewals.Add(renewal.ToString()) && renewals.Count == 3;
        });

        Assert.Equal("", await server.ProblemAsync());
    }

    [Fact]
    public async Task Token_WithMostOfItsTtlLeft_IsRenewedBeforeAnOutageCanBegin()
    {
        await Vault.NewRootAsync(RootName);
        var token = await Vault.NewTokenAsync(ttl: "24h");

        await using var server = await StartAsync(Options() with { Token = token });

        Assert.NotNull((await Vault.WriteAsync("auth/token/lookup", new { token }))!["data"]!["last_renewal"]);
    }

    [Fact]
    public async Task Chain_WithoutItsRoot_IsSignedOnce_AndAdoptedWhenTheRootIsImported()
    {
        var root = ExternalCa.Root();
        var engine = root.Issue("Engine", new() { PathLength = 1 });
        await Vault.WriteAsync("pki/issuers/import/bundle", new { pem_bundle = engine.Pem + engine.KeyPem });
        var issuer = new VaultIssuer(Options() with { Token = await Vault.NewTokenAsync() });
        var request = new IssuerRequest(TrustDomain.ForCluster(Guid.NewGuid()), KeySpec.Default, DateTimeOffset.UtcNow);
        var first = (await issuer.FetchAsync(request, default))!;
        Assert.Contains("chain is incomplete", Assert.Throws<FormatException>(() => Import(first)).Message);

        issuer.OnRejected(first);
        await Vault.WriteAsync("pki/issuers/import/cert", new { pem_bundle = root.Pem });
        var second = (await issuer.FetchAsync(request, default))!;

        Assert.Equal(first.KeyPem, second.KeyPem);
        Assert.Equal(2, Import(second).Chain.Length);
        Assert.NotEqual(first.KeyPem, (await issuer.FetchAsync(request, default))!.KeyPem);

        static SealedRoot Import(IssuerResponse response) => CaImport.Read(
            Guid.NewGuid(), response.CertificatesPem, response.KeyPem, "", new byte[32], DateTimeOffset.UtcNow, isRenewed: true);
    }

    [Fact]
    public async Task AppRole_TokenRevoked_LogsInAgainAndFollowsANewRoot()
    {
        await Vault.NewRootAsync(RootName);
        await Vault.WriteAsync("sys/auth/machines", new { type = "approle" });
        await Vault.WriteAsync("auth/machines/role/konsul", new { token_policies = VaultProcess.Policy, role_id = "konsul" });
        var secretId = (await Vault.WriteAsync("auth/machines/role/konsul/secret-id", new { }))!["data"]!["secret_id"];
        await File.WriteAllTextAsync(_folder.File("secret-id"), $"{secretId}\n");
        var parameters = new Dictionary<string, string> { ["role_id"] = "konsul", ["secret_id_file_path"] = _folder.File("secret-id") };
        await using var server = await StartAsync(
            Options() with { AuthMethod = new VaultAuthMethod { Type = "approle", MountPath = "machines", Params = parameters } });

        await Vault.WriteAsync("sys/leases/revoke-prefix/auth/machines", new { });
        await Vault.NewRootAsync("Next Root");

        await UntilSignedByAsync(server, "Next Root");
        Assert.Equal(HttpStatusCode.Conflict, (await server.PutAsync(IssuerApi.Configuration, """{"Provider": "consul"}""")).Status);
    }

    [Fact]
    public async Task Root_ExpiresBeforeARenewalWould_IsReportedInsteadOfRenewedForever()
    {
        await Vault.NewRootAsync(RootName, ttl: "40s");
        await Vault.WriteAsync("sys/auth/userpass", new { type = "userpass" });
        await Vault.WriteAsync("auth/userpass/users/konsul", new { password = "a b", token_policies = VaultProcess.Policy });
        var parameters = new Dictionary<string, string> { ["username"] = "konsul", ["password"] = "a b" };
        await using var server = await StartAsync(Options() with { AuthMethod = new() { Type = "userpass", Params = parameters } });

        await Eventually.HoldsAsync("the problem is reported", async () =>
            (await server.ProblemAsync())?.Contains("no renewal could last longer", StringComparison.Ordinal) == true);

        Assert.Equal(1, (await server.GetAsync(IssuerApi.Roots)).Json.GetProperty("Roots").GetArrayLength());
    }

    private static Task UntilSignedByAsync(TestServer server, string root) =>
        Eventually.HoldsAsync($"{root} has signed the CA", async () => (await server.IntermediateAsync())?.Issuer == $"CN={root}");

    private static async Task AssertRejectedAsync(TestServer server, string body, string error)
    {
        var response = await server.PutAsync(IssuerApi.Configuration, body);
        Assert.Contains(error, response.Text, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.BadRequest, response.Status);
        Assert.DoesNotContain("hvs.", response.Text, StringComparison.Ordinal);
    }

    private VaultSettings Options() => new() { Address = Vault.Address, PkiPath = "pki", CaPath = Vault.CaFile };

    private Task<TestServer> StartAsync(VaultSettings? vault = null)
    {
        var issuer = new IssuerSettings { Vault = vault, Interval = TimeSpan.FromSeconds(1) };
        return TestServer.StartAsync(directory: _folder.File("data"), change: s => s with { Ca = s.Ca with { Issuer = issuer } });
    }

    private string Provider(string token, params (string Name, object Value)[] changes)
    {
        var config = new Dictionary<string, object>
        {
            ["Address"] = Vault.Address,
            ["Token"] = token,
            ["RootPKIPath"] = "/pki/",
            ["IntermediatePKIPath"] = "connect-intermediate",
            ["IntermediateCertTTL"] = "48h",
            ["CAFile"] = Vault.CaFile,
        };
        foreach (var (name, value) in changes)
            config[name] = value;
        return JsonSerializer.Serialize(new { Provider = "vault", Config = config });
    }
}
