using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Secrets;

/// <summary>The real vault CLI, three servers and MariaDB over TLS, through an outage of the database and the loss of the leader.</summary>
public sealed class MySqlScenarioTests : IAsyncLifetime
{
    private Hosts _hosts = null!;
    private SecretsDeployment _mesh = null!;
    private MariaDbProcess _mariadb = null!;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipWhen(SecretsDeployment.Vault is null || !MariaDbProcess.IsInstalled, "vault or MariaDB is not installed");
        _hosts = await TestHosts.CreateAsync([.. Deployment.Servers, "db"]);
        _mesh = new SecretsDeployment(_hosts);
        _mariadb = await MariaDbProcess.CreateAsync(_hosts["db"]);
        await _mesh.StartServersAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_mariadb is not null)
            await _mariadb.DisposeAsync();
        if (_hosts is not null)
            await _hosts.DisposeAsync();
    }

    [Fact]
    public async Task Credentials_AreIssuedRenewedExpiredAndRevoked()
    {
        await ConnectDatabaseAsync();
        var token = await _mesh.TokenAsync("""database "orders" { policy = "read" }""");
        var (expiring, revoked) = (await IssueAsync(token), await IssueAsync(token));

        var renewed = JsonNode.Parse(await _mesh.VaultAsync($"lease renew -format=json -increment=2h {revoked.Id}", token))!;
        Assert.InRange((int)renewed["lease_duration"]!, 3601, 7200);
        await _mesh.VaultAsync($"lease renew -increment=1s {expiring.Id}", token);
        await Deployment.UntilAsync("the lease expires", async () => Assert.False(await _mariadb.HasUserAsync(expiring.User)));
        Assert.True(await _mariadb.HasUserAsync(revoked.User));

        await _mariadb.StopAsync();
        await _mesh.VaultAsync($"lease revoke {revoked.Id}", token);
        var leader = _mesh.Running[await _mesh.LeaderAsync()];
        leader.Send(Signal.Kill);
        await leader.WaitForExitAsync();
        await _mariadb.StartAsync();

        await Deployment.UntilAsync("the new leader drops the user", async () => Assert.False(await _mariadb.HasUserAsync(revoked.User)));
        Assert.All(_mesh.Started, server => Assert.DoesNotContain(_mesh.Values, server.Output.Contains));
    }

    private async Task ConnectDatabaseAsync()
    {
        var (password, roots) = (_mesh.NewValue(), _hosts.PathOf("db-ca.pem"));
        await File.WriteAllTextAsync(roots, _mariadb.Ca.Root.ExportCertificatePem());
        await _mariadb.QueryAsync($"""
            CREATE DATABASE shop; CREATE TABLE shop.orders AS SELECT 7 AS id;
            CREATE USER konsul IDENTIFIED BY '{password}' REQUIRE SSL;
            GRANT CREATE USER, PROCESS, CONNECTION ADMIN ON *.* TO konsul;
            GRANT SELECT ON shop.* TO konsul WITH GRANT OPTION;
            """);
        var url = "{{username}}:{{password}}@" + $"tcp({MariaDbProcess.ServerName}:{_mariadb.Port})/";
        var connect = $"write database/config/shop plugin_name=mysql-database-plugin username=konsul password=- connection_url={url}";
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => _mesh.VaultAsync(connect, input: password));
        Assert.Contains("Pass the database's CA in tls_ca", refusal.Message, StringComparison.Ordinal);

        // These two writes leave what 0.5.0 stored by default.
        await _mesh.VaultAsync($"{connect}?tls=preferred", input: password);
        await _mesh.VaultAsync(connect, input: password);
        Assert.Matches("warning +database-connections.*\n.*shop: The servers do not verify this database", await _mesh.CtlAsync("check"));

        await _mesh.VaultAsync($"{connect} allowed_roles=orders tls_ca=@{roots}", input: password);
        Assert.DoesNotContain("do not verify", await _mesh.CtlAsync("check"), StringComparison.Ordinal);
        await _mesh.VaultAsync(
            "write database/roles/orders db_name=shop creation_statements=-",
            input: "CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}';\nGRANT SELECT ON shop.* TO '{{name}}'@'%';\n");
    }

    private async Task<(string Id, string User)> IssueAsync(string token)
    {
        var issued = JsonNode.Parse(await _mesh.VaultAsync("read -format=json database/creds/orders", token))!;
        var (user, password) = ((string)issued["data"]!["username"]!, (string)issued["data"]!["password"]!);
        _mesh.Values.Add(password);
        Assert.Equal("7", await _mariadb.QueryAsync("SELECT id FROM shop.orders", user, password));
        return ((string)issued["lease_id"]!, user);
    }
}
