using System.IO.Compression;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Secrets;

/// <summary>The real vault CLI, a sidecar and PostgreSQL through key rotation, leader loss and a restore; then a scan for leaks.</summary>
public sealed class SecretsScenarioTests : IAsyncLifetime
{
    private const string Secret = "services/default/web/api";

    private Hosts _hosts = null!;
    private SecretsDeployment _mesh = null!;
    private PostgresProcess? _postgres;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipWhen(SecretsDeployment.Vault is null || PostgresProcess.Binaries is null, "vault or PostgreSQL is not installed");
        _hosts = await TestHosts.CreateAsync([.. Deployment.Servers, "web", "db"]);
        _mesh = new SecretsDeployment(_hosts);
        _postgres = await PostgresProcess.CreateAsync(_hosts["db"]);
        await _mesh.StartServersAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_postgres is not null)
            await _postgres.DisposeAsync();
        if (_hosts is not null)
            await _hosts.DisposeAsync();
    }

    [Fact]
    public async Task Secrets_ThroughFaults_StayAvailableAndLeakNowhere()
    {
        var current = await UseVaultKvAsync();
        await ConnectDatabaseAsync();
        var token = await StartSidecarAsync(current);
        await _mesh.CtlAsync($"snapshot save {_hosts.PathOf("scanned.snap")}");

        _mesh.AddKey();
        await _mesh.CtlAsync("ca kek rotate");
        await RevokeThroughAnOutageAndLeaderLossAsync(token);

        var rotated = _mesh.NewValue();
        await _mesh.CtlAsync($"secret put {Secret} key={rotated}");
        await UntilDeliveredAsync(rotated);
        await _mesh.CtlAsync($"snapshot restore {_hosts.PathOf("scanned.snap")}");
        await UntilDeliveredAsync(current);

        await AssertAuditedAsync();
        await AssertNoLeakAsync();
    }

    private async Task<string> UseVaultKvAsync()
    {
        var (first, second) = (_mesh.NewValue(), _mesh.NewValue());
        await _mesh.VaultAsync($"kv put secret/{Secret} key={first} user=web");
        await _mesh.VaultAsync($"kv patch -mount=secret {Secret} key=-", input: second);
        Assert.Equal(second, await _mesh.VaultAsync($"kv get -field=key secret/{Secret}"));
        Assert.Equal("services/", (await _mesh.VaultAsync("kv list secret")).Split('\n')[^1]);
        await _mesh.VaultAsync($"kv metadata put -max-versions=5 -custom-metadata=team=web secret/{Secret}");
        await _mesh.VaultAsync($"kv rollback -version=1 secret/{Secret}");
        await _mesh.VaultAsync($"kv destroy -versions=1 secret/{Secret}");
        await _mesh.VaultAsync($"kv delete secret/{Secret}");
        await _mesh.VaultAsync($"kv undelete -versions=3 secret/{Secret}");
        await _mesh.VaultAsync($"kv put secret/other key={_mesh.NewValue()}");
        await _mesh.CtlAsync($"kv set web/key secret://{Secret}#key");
        Assert.Equal(first, await _mesh.GetAsync("s1", 8500, "/v1/kv/web/key?raw&resolve"));
        return first;
    }

    private async Task ConnectDatabaseAsync()
    {
        var password = _mesh.NewValue();
        await _postgres!.QueryAsync($"CREATE ROLE manager LOGIN CREATEROLE PASSWORD '{password}'; CREATE ROLE readers ADMIN manager");
        var url = $"postgresql://db.test:{_postgres.Port}/postgres";
        var connect = $"write database/config/main connection_url={url} username=manager password=-";
        await AssertRefusedAsync();

        using var ca = new CertFactory();
        using var leaf = ca.Leaf(new LeafShape { Subject = "CN=db.test", DnsNames = ["db.test"] });
        using var key = leaf.GetECDsaPrivateKey()!;
        await _postgres.UseTlsAsync($"{leaf.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        await AssertRefusedAsync();

        var roots = _hosts.PathOf("db-ca.pem");
        await File.WriteAllTextAsync(roots, ca.Root.ExportCertificatePem());
        await _mesh.VaultAsync($"{connect} tls_ca=@{roots}", input: password);
        await _mesh.VaultAsync("write database/roles/orders db_name=main member_of=readers default_ttl=1h");

        async Task AssertRefusedAsync()
        {
            var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => _mesh.VaultAsync(connect, input: password));
            Assert.Contains("Pass the database's CA in tls_ca", refusal.Message, StringComparison.Ordinal);
        }
    }

    private async Task<string> StartSidecarAsync(string value)
    {
        var token = await _mesh.TokenAsync("""database "orders" { policy = "read" }""");
        _hosts.StartApp("web", "return 200");
        await File.WriteAllTextAsync(_hosts.PathOf("roots.pem"), await _mesh.CtlAsync("ca roots --pem"));
        _mesh.Start("web", $"konsul-proxy sidecar --service web --service-port 8080 --server servers.test:8503 --token {token} "
            + "--ca-cert ~/roots.pem --admin-allow-read-from 0.0.0.0/0 "
            + "--admin-addr 0.0.0.0:9090 --cache-dir ~/scanned-cache --log-level debug --secrets-dir ~/files --secrets-database orders");
        await Deployment.UntilAsync("the sidecar is ready", () => _mesh.GetAsync("web", 9090, "/ready"));
        Assert.Equal(value, Delivered($"{Secret}/key"));
        Assert.False(Directory.Exists(_hosts.PathOf("files/other")));
        var denied = await Assert.ThrowsAsync<InvalidOperationException>(() => _mesh.VaultAsync("kv get secret/other", token));
        Assert.Contains("secret:read", denied.Message, StringComparison.Ordinal);

        var (user, password) = (Delivered("database/creds/orders/username"), Delivered("database/creds/orders/password"));
        _mesh.Values.Add(password);
        Assert.Equal("t", await _postgres!.QueryAsync("SELECT pg_has_role('readers', 'USAGE')", user, password));
        return token;
    }

    private async Task RevokeThroughAnOutageAndLeaderLossAsync(string token)
    {
        var issued = JsonNode.Parse(await _mesh.VaultAsync("read -format=json database/creds/orders", token))!;
        var user = (string)issued["data"]!["username"]!;
        _mesh.Values.Add((string)issued["data"]!["password"]!);
        var renewed = JsonNode.Parse(await _mesh.VaultAsync($"lease renew -format=json -increment=2h {issued["lease_id"]}", token))!;
        Assert.InRange((int)renewed["lease_duration"]!, 3601, 7200);

        await _postgres!.StopAsync();
        await _mesh.VaultAsync($"lease revoke {issued["lease_id"]}", token);
        var leader = "";
        await Deployment.UntilAsync(
            "a leader is known", async () => Assert.Contains(leader = await _mesh.LeaderAsync(), Deployment.Servers));
        _mesh.Running[leader].Send(Signal.Kill);
        await _mesh.Running[leader].WaitForExitAsync();
        await _postgres.StartAsync();
        await Deployment.UntilAsync("the new leader drops the user", async () => Assert.False(await _postgres.HasUserAsync(user)));

        _mesh.StartServer(_mesh.Server = leader);
        await _mesh.UntilReadyAsync();
    }

    private string Delivered(string file) => File.ReadAllText(_hosts.PathOf($"files/{file}"));

    private Task<TimeSpan> UntilDeliveredAsync(string value) =>
        Deployment.UntilAsync("the file has the value", () => Task.Run(() => Assert.Equal(value, Delivered($"{Secret}/key"))));

    private async Task AssertAuditedAsync()
    {
        var logs = await Task.WhenAll(Deployment.Servers.Select(s => File.ReadAllLinesAsync(_hosts.PathOf($"scanned-audit/{s}.log"))));
        var records = logs.SelectMany(lines => lines).Where(line => line.EndsWith('}')).Select(line => JsonNode.Parse(line)!).ToList();
        bool Has(string path, string result, string resource) => records.Exists(record =>
            $"{record["path"]}".Contains(path, StringComparison.Ordinal) && $"{record["result"]}" == result
            && record["resources"]!.AsArray().Any(name => $"{name}".StartsWith(resource, StringComparison.Ordinal)));

        Assert.True(Has($"/v1/secret/data/{Secret}", "success", $"secret:{Secret}"));
        Assert.True(Has("/v1/secret/data/other", "denied", "secret:other"));
        Assert.True(Has("/v1/mesh/secrets", "success", $"secret:{Secret}"));
        Assert.True(Has("/v1/kv/web/key", "success", $"secret:{Secret}"));
        Assert.True(Has("/v1/database/creds/orders", "success", "database-user:konsul-orders-"));
    }

    private async Task AssertNoLeakAsync()
    {
        // The control: the scan finds a value that was stored in a plain key.
        var control = _mesh.NewValue();
        await _mesh.CtlAsync($"kv set control {control}");
        await _mesh.CtlAsync($"snapshot save {_hosts.PathOf("scanned-last.snap")}");

        var places = new Dictionary<string, byte[]>();
        foreach (var server in Deployment.Servers)
            places[$"metrics of {server}"] = Encoding.UTF8.GetBytes(await _mesh.GetAsync(server, 8500, "/metrics"));
        foreach (var path in new[] { "/metrics", "/config_dump" })
            places[$"sidecar {path}"] = Encoding.UTF8.GetBytes(await _mesh.GetAsync("web", 9090, path));
        foreach (var process in _mesh.Running.Values)
            process.Send(Signal.Kill);
        foreach (var (i, process) in _mesh.Started.Index())
        {
            await process.WaitForExitAsync();
            places[$"log {i} of {process.Name}"] = Encoding.UTF8.GetBytes(process.Output);
        }

        var files = Directory.EnumerateFiles(_hosts.PathOf(""), "*", SearchOption.AllDirectories);
        foreach (var file in files.Where(file => file.StartsWith(_hosts.PathOf("scanned"), StringComparison.Ordinal)))
            places[file] = Decompress(await File.ReadAllBytesAsync(file));

        var found = places.SelectMany(place => _mesh.FindValues(place.Value), (place, value) => (Place: place.Key, Value: value)).ToList();
        Assert.DoesNotContain(found, leak => leak.Value != control);
        Assert.Contains(found, leak => leak.Place.EndsWith("scanned-last.snap", StringComparison.Ordinal));
        Assert.Contains(found, leak => leak.Place.StartsWith(_hosts.PathOf($"scanned-{_mesh.Server}/"), StringComparison.Ordinal));
    }

    private static byte[] Decompress(byte[] content)
    {
        if (content is not [0x1f, 0x8b, ..])
            return content;
        using var plain = new MemoryStream();
        using var gzip = new GZipStream(new MemoryStream(content), CompressionMode.Decompress);
        gzip.CopyTo(plain);
        return plain.ToArray();
    }
}
