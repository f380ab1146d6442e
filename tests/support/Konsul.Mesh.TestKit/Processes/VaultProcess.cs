using System.Net.Http.Json;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>HashiCorp Vault in development mode with TLS, a PKI engine at <c>pki</c>, and the policy that the manual asks for.</summary>
public sealed class VaultProcess : IAsyncDisposable
{
    public const string Policy = "konsul-ca";

    private readonly TemporaryFolder _folder = new();
    private ProgramProcess? _process;
    private HttpClient? _http;

    private VaultProcess()
    {
    }

    public static bool IsInstalled => Programs.FindInstalled("vault") is not null;

    public string Address { get; } = $"https://127.0.0.1:{FreePorts.Next()}";

    /// <summary>Verifies Vault's own TLS certificate.</summary>
    public string CaFile => _folder.File("vault-ca.pem");

    public static async Task<VaultProcess> StartAsync()
    {
        var vault = new VaultProcess();
        try
        {
            await vault.LaunchAsync();
            await vault.WriteAsync("sys/mounts/pki", new { type = "pki", config = new { max_lease_ttl = "87600h" } });
            await vault.WriteAsync(
                $"sys/policies/acl/{Policy}", new { policy = """path "pki/root/sign-intermediate" { capabilities = ["update"] }""" });
            return vault;
        }
        catch
        {
            await vault.DisposeAsync();
            throw;
        }
    }

    /// <summary>Generates a root, makes it the engine's default issuer, and returns it in PEM.</summary>
    public async Task<string> NewRootAsync(string name, string ttl = "87600h")
    {
        var root = (await WriteAsync("pki/root/rotate/internal", new { common_name = name, ttl, key_type = "ec" }))!["data"]!;
        await WriteAsync("pki/config/issuers", new { @default = (string)root["issuer_id"]! });
        return (string)root["certificate"]! + "\n";
    }

    /// <summary>A token with <see cref="Policy"/>.</summary>
    public async Task<string> NewTokenAsync(string ttl = "1h", bool renewable = true)
    {
        string[] policies = [Policy];
        return (string)(await WriteAsync("auth/token/create", new { policies, ttl, renewable }))!["auth"]!["client_token"]!;
    }

    /// <summary>A POST with the root token that must succeed. Returns null if the response is empty.</summary>
    public async Task<JsonNode?> WriteAsync(string path, object body)
    {
        using var response = await _http!.PostAsJsonAsync($"/v1/{path}", body);
        var text = await response.Content.ReadAsStringAsync();
        if (!response.IsSuccessStatusCode)
        {
            throw new InvalidOperationException($"Vault responded to {path} with {response.StatusCode}: {text}");
        }

        return text.Length > 0 ? JsonNode.Parse(text) : null;
    }

    public async ValueTask DisposeAsync()
    {
        _http?.Dispose();
        if (_process is not null)
        {
            await _process.DisposeAsync();
        }

        _folder.Dispose();
    }

    private async Task LaunchAsync()
    {
        await File.WriteAllTextAsync(_folder.File("vault.hcl"), "disable_clustering = true\n");
        string[] arguments =
        [
            "server", "-dev-tls", $"-dev-tls-cert-dir={_folder.Path}", "-dev-no-store-token", "-dev-root-token-id=root",
            $"-dev-listen-address={new Uri(Address).Authority}", "-config=vault.hcl",
        ];
        var environment = new Dictionary<string, string> { ["HOME"] = _folder.Path, ["CHECKPOINT_DISABLE"] = "1" };
        _process = ProgramProcess.Start("vault", Programs.FindInstalled("vault")!, arguments, environment, _folder.Path);
        await _process.WaitForLineAsync("Root Token");

        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(CaFile);
        _http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } })
        {
            BaseAddress = new Uri(Address),
            DefaultRequestHeaders = { { "X-Vault-Token", "root" } },
        };

        // A POST is not repeated if Vault closes its pooled connection at the same moment.
        _http.DefaultRequestHeaders.ConnectionClose = true;
    }
}
