using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.Injection;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>A konsul-server with ACLs for a <see cref="MemberCluster"/>, and what its check shows.</summary>
internal sealed class CheckedServer : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly X509Certificate2 _certificate = ServerCertificate.Create();
    private readonly HttpClient _http = new() { BaseAddress = new($"http://127.0.0.1:{FreePorts.Next()}") };
    private readonly string _token = $"{Guid.NewGuid()}";
    private readonly int _httpsPort = FreePorts.Next();
    private readonly ProgramProcess _process;

    public CheckedServer() => _process = StartServer();

    public Task InstallOnAsync(MemberCluster cluster) => cluster.InstallAsync(
        $"clusterName=west,externalServers.hosts={{localhost}},externalServers.httpsPort={_httpsPort},{ServerCertificate.Values}",
        _certificate.ExportCertificatePem(), _token);

    public Task<TimeSpan> ShowsAsync(string id, string status, params string[] texts) =>
        Eventually.HoldsAsync($"{id} is {status}", async () =>
        {
            var report = await _http.GetStringAsync(new Uri("/v1/mesh/check", UriKind.Relative), TestContext.Current.CancellationToken);
            var check = JsonNode.Parse(report).ObjectsAt("Checks").SingleOrDefault(c => c.TextAt("ID") == id);
            var shown = string.Join(' ', check.ObjectsAt("Findings").Select(Describe));
            var isShown = check.TextAt("Status") == status && texts.All(text => shown.Contains(text, StringComparison.Ordinal));
            return isShown ? null : $"{check.TextAt("Status")} {shown}";
        });

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _http.Dispose();
        _certificate.Dispose();
        _folder.Dispose();
    }

    private static string Describe(JsonObject finding) =>
        $"{finding["Subject"]} {string.Concat(finding["Details"]!.AsArray())} {finding["Fix"]}";

    private ProgramProcess StartServer()
    {
        using var key = _certificate.GetECDsaPrivateKey()!;
        File.WriteAllText(_folder.File("tls.crt"), _certificate.ExportCertificatePem());
        File.WriteAllText(_folder.File("tls.key"), key.ExportPkcs8PrivateKeyPem());
        _http.DefaultRequestHeaders.Add("X-Consul-Token", _token);
        return ProgramProcess.Start("server", Programs.Server,
        [
            "--dev", $"--http-addr={_http.BaseAddress!.Authority}", $"--https-addr=127.0.0.1:{_httpsPort}", "--dns-addr=127.0.0.1:0",
            "--grpc-addr=127.0.0.1:0", "--raft-addr=127.0.0.1:0", "--acl-enabled", "--acl-default-policy=deny",
            $"--tls-cert-file={_folder.File("tls.crt")}", $"--tls-key-file={_folder.File("tls.key")}",
        ], new Dictionary<string, string> { ["KONSUL_INITIAL_MANAGEMENT_TOKEN"] = _token });
    }
}
