using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

public sealed class MySqlTests(MySqlFixture db) : IClassFixture<MySqlFixture>
{
    private const string Creation = "creation_statements";
    private const string Revocation = "revocation_statements";

    [Fact]
    public async Task Lease_IsRenewedUpToTheMaximum_AndItsExpiryEndsTheOpenSession()
    {
        await db.DefineAsync("app", ("max_ttl", "3h")).ExpectAsync(204);
        var (id, user, password) = await db.IssueAsync("app");
        Assert.Equal("7", await db.MariaDb.QueryAsync("SELECT id FROM shop.orders", user, password));
        await using var session = db.MariaDb.StartQuery("USE shop; SELECT SLEEP(600)", user, password);
        var countSessions = $"SELECT count(*) FROM information_schema.processlist WHERE user = '{user}' AND db = 'shop'";
        await Eventually.HoldsAsync("the session is open", async () => await db.MariaDb.QueryAsync(countSessions) == "1");

        var renewed = await db.LeaseAsync("renew", id, ""","increment":"9h" """).ExpectAsync(200);
        Assert.InRange((int)renewed["lease_duration"]!, 9000, 10800);
        await db.LeaseAsync("renew", id, ""","increment":1""").ExpectAsync(200);

        await db.UntilNoLeaseAsync("app");
        Assert.NotEqual(0, await session.WaitForExitAsync());
        Assert.False(await db.MariaDb.HasUserAsync(user));
    }

    [Fact]
    public async Task Revoke_DatabaseIsDown_IsFinishedWhenItReturns_WhileOtherLeasesAreRenewed()
    {
        await Task.WhenAll(db.DefineAsync("outage").ExpectAsync(204), db.DefineAsync("kept").ExpectAsync(204));
        var (revoked, kept) = (await db.IssueAsync("outage"), await db.IssueAsync("kept"));
        await db.MariaDb.StopAsync();
        try
        {
            await db.Acl.VaultAsync("GET", "database/creds/outage").ExpectErrorAsync(503, "Cannot connect");
            await db.LeaseAsync("revoke", revoked.Id).ExpectErrorAsync(503, "will be retried");
            await db.LeaseAsync("renew", kept.Id).ExpectAsync(200);

            var reader = await db.Acl.TokenAsync("""operator = "read" database "outage" { policy = "read" }""");
            Assert.Contains(revoked.User, await CheckAsync(AclServer.Root));
            Assert.DoesNotContain(kept.User, await CheckAsync(AclServer.Root));
            Assert.DoesNotContain("database-leases", await CheckAsync(reader));
            Assert.Contains($"{db.MariaDb.Port}", await CheckAsync(AclServer.Root));
        }
        finally
        {
            await db.MariaDb.StartAsync();
        }

        await db.UntilNoLeaseAsync("outage");
        Assert.False(await db.MariaDb.HasUserAsync(revoked.User));
        Assert.True(await db.MariaDb.HasUserAsync(kept.User));
        Assert.DoesNotContain(revoked.User, await CheckAsync(AclServer.Root));

        async Task<string> CheckAsync(string token) => (await db.Acl.AsAsync(token, "GET", "/v1/mesh/check")).Text;
    }

    [Theory]
    [InlineData("CREATE USER '{{name}}'@'10.0.%' IDENTIFIED BY '{{password}}'; CREATE USER '{{name}}'@localhost", null)]
    [InlineData("CREATE USER `{{username}}` IDENTIFIED BY \"{{password}}\"; SET @note = 'a; b {{expiration}}';\r\n", null)]
    [InlineData(MySqlFixture.Reader, "REVOKE INSERT ON other.* FROM '{{name}}'@'%'; DROP USER '{{name}}'@'%'")]
    [InlineData(MySqlFixture.Reader, "DORP USER '{{name}}'@'%'")]
    public async Task Revoke_WhateverTheHostsAndTheRevocation_LeavesNoAccount(string creation, string? revocation)
    {
        await db.DefineAsync("hosts", (Creation, creation), (Revocation, revocation ?? "")).ExpectAsync(204);
        var (id, user, _) = await db.IssueAsync("hosts");
        Assert.True(await db.MariaDb.HasUserAsync(user));

        await db.LeaseAsync("revoke", id).ExpectAsync(204);

        Assert.False(await db.MariaDb.HasUserAsync(user));
    }

    [Fact]
    public async Task Revoke_RoleLocksItsUsers_KeepsTheAccount_AndSucceedsForOneThatIsGone()
    {
        await db.DefineAsync("locked", (Revocation, "ALTER USER '{{name}}'@'%' ACCOUNT LOCK")).ExpectAsync(204);
        var (locked, gone) = (await db.IssueAsync("locked"), await db.IssueAsync("locked"));
        await db.MariaDb.QueryAsync($"DROP USER '{gone.User}'");

        await db.Acl.VaultAsync("PUT", "sys/leases/revoke-prefix/database/creds/locked").ExpectAsync(204);

        await db.UntilNoLeaseAsync("locked");
        var login = db.MariaDb.QueryAsync("SELECT 1", locked.User, locked.Password);
        Assert.Contains("account is locked", (await Assert.ThrowsAsync<InvalidOperationException>(() => login)).Message);
    }

    [Theory]
    [InlineData("GRANT SELECT ON mysql.* TO '{{name}}'@'%'", "Access denied")]
    [InlineData("SET PASSWORD FOR '{{name}}' TO '{{password}}'", "{{password}}")]
    public async Task Issue_LaterStatementFails_SaysWhyWithoutThePassword_AndLeavesNoUser(string statement, string reason)
    {
        await db.DefineAsync("half", (Creation, MySqlFixture.CreateUser + statement)).ExpectAsync(204);

        await db.Acl.VaultAsync("GET", "database/creds/half").ExpectErrorAsync(500, reason);

        await db.UntilNoLeaseAsync("half");
        Assert.Equal("", await db.MariaDb.QueryAsync("SELECT user FROM mysql.user WHERE user LIKE 'konsul-half-%'"));
    }

    [Fact]
    public async Task Issue_RoleNameIsLongAndHasWildcards_GivesAPlainNameOf32Characters()
    {
        const string Role = "a_b--c_d-0123456789-0123456789-0123456789";
        var statements = new JsonArray(MySqlFixture.CreateUser, "GRANT SELECT ON `shop`.* TO '{{name}}'").ToJsonString();
        var encodedFile = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\uFEFF{statements}\r\n"));
        await db.DefineAsync(Role, (Creation, encodedFile)).ExpectAsync(204);

        var (_, user, password) = await db.IssueAsync(Role);

        Assert.Matches("^konsul-abcd012345-[a-z0-9]{14}$", user);
        Assert.Matches("^[A-Za-z0-9-]{32}$", password);
        Assert.Equal("7", await db.MariaDb.QueryAsync("SELECT id FROM shop.orders", user, password));
    }

    [Fact]
    public async Task Issue_ManyAtOnce_StaysWithinMaxOpenConnections_AndOnlyForAllowedRoles()
    {
        // Above the setting, because the database notices a closed connection a moment late.
        await db.MariaDb.QueryAsync("""
            CREATE USER limited IDENTIFIED BY 'a@b/c' WITH MAX_USER_CONNECTIONS 6;
            GRANT CREATE USER, PROCESS ON *.* TO limited
            """);
        var url = $"limited:a@b/c@tcp(localhost:{db.MariaDb.Port})/";
        await db.ConnectAsync("limited", ("connection_url", url), ("max_open_connections", "2"), ("allowed_roles", "x, bur*"))
            .ExpectAsync(200);
        foreach (var role in new[] { "burst", "other" })
            await db.DefineAsync(role, ("db_name", "limited"), (Creation, MySqlFixture.CreateUser + "DO SLEEP(0.05)")).ExpectAsync(204);

        var leases = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => db.IssueAsync("burst")));

        Assert.Equal(20, leases.DistinctBy(lease => lease.User).Count());
        await db.Acl.VaultAsync("GET", "database/creds/other").ExpectErrorAsync(400, "allowed_roles");
    }

    [Fact]
    public async Task Config_Tls_VerifiesTheRootAndTheName_AndPresentsTheClientCertificate()
    {
        using var impostor = new CertFactory();
        var root = db.MariaDb.Ca.Root.ExportCertificatePem();
        await db.MariaDb.QueryAsync("CREATE USER certified REQUIRE X509; GRANT ALL ON *.* TO certified");

        await db.ConnectAsync("tls", ("tls_ca", root)).ExpectErrorAsync(503, "not valid for the name 127.0.0.1");
        await db.ConnectAsync("tls", ("connection_url", db.Url + "?tls=true"), ("tls_server_name", MariaDbProcess.ServerName))
            .ExpectErrorAsync(503, "not trusted");
        await db.ConnectAsync("tls", ("tls_ca", impostor.Root.ExportCertificatePem()), ("tls_server_name", MariaDbProcess.ServerName))
            .ExpectErrorAsync(503, "not trusted");
        await db.ConnectAsync("tls", ("tls_skip_verify", true)).ExpectAsync(204);
        await db.ConnectAsync(
            "tls", ("tls_ca", "\uFEFF" + root.ReplaceLineEndings("\r\n")), ("tls_server_name", MariaDbProcess.ServerName),
            ("username", "certified"), ("password", null), ("tls_certificate_key", db.MariaDb.IssuePem("konsul"))).ExpectAsync(204);

        var shown = (await db.Acl.VaultAsync("GET", "database/config/tls").ExpectAsync(200)).ToJsonString();
        Assert.Contains(MariaDbProcess.ServerName, shown);
        Assert.DoesNotContain("PRIVATE KEY", shown);
    }

    [Fact]
    public async Task Config_WrittenAgainForAPasswordFile_KeepsItsProtections_UntilTheyAreChanged()
    {
        await db.ConnectAsync(
            "again", ("tls_ca", db.MariaDb.Ca.Root.ExportCertificatePem()), ("tls_server_name", MariaDbProcess.ServerName),
            ("allowed_roles", "orders"), ("max_open_connections", 9)).ExpectAsync(204);
        var before = await ShowAsync();

        await db.ConnectAsync("again", ("plugin_name", null), ("password", $"\uFEFF{MySqlFixture.Password}\r\n")).ExpectAsync(204);

        Assert.Equal(before, await ShowAsync());
        await db.ConnectAsync("again", ("tls_ca", ""), ("tls_server_name", "")).ExpectErrorAsync(503, "set tls_server_name");
        await db.ConnectAsync("again", ("connection_url", db.Url + "?tls=false")).ExpectAsync(204);
        Assert.DoesNotContain("CERTIFICATE", await ShowAsync());

        async Task<string> ShowAsync() =>
            (await db.Acl.VaultAsync("GET", "database/config/again").ExpectAsync(200))["data"]!.ToJsonString();
    }

    [Fact]
    public async Task Config_WrittenWhileAnotherWriteIsVerified_IsNotUndoneByIt()
    {
        using var slow = new FaultyRelay(db.MariaDb.Port);
        slow.Freeze();
        var earlier = db.ConnectAsync("raced", ("connection_url", "{{username}}:{{password}}@" + $"tcp({slow.Address})/"));
        await Eventually.TrueAsync(() => slow.Connections > 0, () => earlier.Status);

        await db.ConnectAsync("raced", ("allowed_roles", "orders")).ExpectAsync(204);
        slow.Thaw();

        await earlier.ExpectErrorAsync(409, "repeat");
        var shown = await db.Acl.VaultAsync("GET", "database/config/raced").ExpectAsync(200);
        Assert.Equal("orders", (string?)shown["data"]!["allowed_roles"]![0]);
    }

    [Fact]
    public async Task Config_UserCannotEndSessions_Warns()
    {
        await db.MariaDb.QueryAsync("CREATE USER mild IDENTIFIED BY 'p'; GRANT CREATE USER, PROCESS ON *.* TO mild");

        var response = await db.ConnectAsync("mild", ("username", "mild"), ("password", "p")).ExpectAsync(200);

        Assert.Contains("CONNECTION_ADMIN", (string)response["warnings"]![0]!);
    }

    [Theory]
    [InlineData("password", "wrong", 503, "Access denied")]
    [InlineData("password", "", 400, "must be set")]
    [InlineData("connection_url", "mysql://db/shop", 400, "must have the form")]
    [InlineData("connection_url", "u:p@unix(/run/mysqld.sock)/", 400, "must have the form")]
    [InlineData("connection_url", "tcp(db:99999)/", 400, "must have the form")]
    [InlineData("connection_url", "tcp(db)/?allowAllFiles=true", 400, "allowAllFiles")]
    [InlineData("tls_ca", "/etc/ca.pem", 400, "tls_ca=@FILE")]
    [InlineData("tls_certificate_key", "x", 400, "private key")]
    [InlineData("plugin_name", "mssql-database-plugin", 400, "mysql-database-plugin")]
    [InlineData("username_template", "x", 400, "not supported")]
    public Task Config_BadInput_NamesTheCause(string field, string value, int status, string cause) =>
        db.ConnectAsync("bad", (field, value)).ExpectErrorAsync(status, cause);

    [Theory]
    [InlineData("SELECT", "CREATE USER")]
    [InlineData("CREATE USER", "PROCESS")]
    public async Task Config_UserLacksAPrivilege_NamesIt(string granted, string missing)
    {
        await db.MariaDb.QueryAsync($"CREATE OR REPLACE USER weak IDENTIFIED BY 'p'; GRANT {granted} ON *.* TO weak");

        await db.ConnectAsync("bad", ("username", "weak"), ("password", "p")).ExpectErrorAsync(400, $"lacks the privilege {missing}");
    }

    [Theory]
    [InlineData(Creation, "", "{{name}}")]
    [InlineData(Creation, "CREATE USER '{{name}}' IDENTIFIED BY '{{pasword}}'", "pasword")]
    [InlineData(Creation, "CALL make_user('{{name}}', '{{password}}')", "revocation_statements must be set")]
    [InlineData(Revocation, "DROP USER app", "{{name}}")]
    [InlineData(Creation, "LS0gS/Zsbg==", "creation_statements is base64, but not of UTF-8 text")]
    [InlineData("member_of", "readers", "creation_statements")]
    public Task Role_BadInput_NamesTheCause(string field, string value, string cause) =>
        db.DefineAsync("bad", (field, value)).ExpectErrorAsync(400, cause);

    [Fact]
    public async Task Config_InUse_KeepsItsKindOfDatabase_AndHidesThePassword()
    {
        await db.DefineAsync("user").ExpectAsync(204);

        await db.ConnectAsync(
            "main", ("plugin_name", "postgresql-database-plugin"), ("connection_url", "postgresql://db/shop"),
            ("verify_connection", false)).ExpectErrorAsync(409, "another plugin");

        var shown = (await db.Acl.VaultAsync("GET", "database/config/main").ExpectAsync(200))["data"]!;
        Assert.Equal(db.Url, (string)shown["connection_details"]!["connection_url"]!);
        Assert.DoesNotContain("wo(rd)", shown.ToJsonString());
    }
}
