using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Npgsql;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

public sealed class DatabaseTests(DatabaseFixture db) : IClassFixture<DatabaseFixture>
{
    [Fact]
    public async Task Revoke_UserWithASessionAndATable_EndsTheSessionAndKeepsTheTable()
    {
        await db.DefineAsync("app");
        var (id, user, password) = await db.IssueAsync("app");
        Assert.Equal("7", await db.Postgres.QueryAsync("CREATE TABLE kept AS SELECT 1; SELECT id FROM orders", user, password));
        Assert.DoesNotContain(password, db.Postgres.Log, StringComparison.Ordinal);

        // An open transaction that has altered the user's own role blocks every other change to it.
        await using var session = new NpgsqlConnection(
            $"Host=127.0.0.1:{db.Postgres.Port};Database=postgres;Username={user};Password={password};Pooling=false");
        await session.OpenAsync();
        await using var command = new NpgsqlCommand("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'mine'", session);
        await command.ExecuteNonQueryAsync();

        await db.LeaseAsync("revoke", id).ExpectAsync(204);

        await Assert.ThrowsAnyAsync<NpgsqlException>(command.ExecuteNonQueryAsync);
        Assert.False(await db.Postgres.HasUserAsync(user));
        Assert.Equal(DatabaseFixture.Group, await db.Postgres.QueryAsync("SELECT tableowner FROM pg_tables WHERE tablename = 'kept'"));
        await db.LeaseAsync("renew", id).ExpectErrorAsync(400, "invalid lease");
    }

    [Fact]
    public async Task Renew_MovesTheExpiryInTheDatabaseUpToTheMaximum_AndExpiryDropsTheUser()
    {
        await db.DefineAsync("renewed");
        var (id, user, _) = await db.IssueAsync("renewed");
        Task<string> HoursLeftAsync() =>
            db.Postgres.QueryAsync(
                $"SELECT round(extract(epoch FROM rolvaliduntil - now()) / 3600) FROM pg_roles WHERE rolname = '{user}'");
        Assert.Equal("1", await HoursLeftAsync());

        Assert.InRange((int)(await db.LeaseAsync("renew", id, ""","increment":"9h" """).ExpectAsync(200))["lease_duration"]!, 9000, 10800);
        Assert.Equal("3", await HoursLeftAsync());

        await db.LeaseAsync("renew", id, ""","increment":1""").ExpectAsync(200);
        await UntilGoneAsync(id);
        Assert.False(await db.Postgres.HasUserAsync(user));
    }

    [Fact]
    public async Task Expiry_ServersClockIsAhead_DropsOnlyUsersThatHaveExpiredInTheDatabase()
    {
        var connection = new JsonObject
        {
            ["connection_url"] = db.Postgres.Url,
            ["username"] = "manager",
            ["password"] = DatabaseFixture.Password,
        };
        var clock = new SteppedTimeProvider(TimeProvider.System) { Offset = TimeSpan.FromHours(-2) };
        await using var server = await TestServer.StartAsync(clock, change: s => s with { IsDev = true });
        await server.PutAsync("/v1/database/config/main", connection.ToJsonString()).ExpectAsync(204);

        // Leases are swept in the order of their roles' names.
        var (valid, expired) = (await IssueAsync("first", "3h"), await IssueAsync("second", "1h"));
        clock.Offset = TimeSpan.FromDays(9 * 365);

        await Eventually.HoldsAsync("the expired user is dropped", async () => !await db.Postgres.HasUserAsync(expired));
        Assert.True(await db.Postgres.HasUserAsync(valid));

        async Task<string> IssueAsync(string role, string ttl)
        {
            var body = new JsonObject { ["db_name"] = "main", ["member_of"] = new JsonArray(DatabaseFixture.Group), ["default_ttl"] = ttl };
            await server.PutAsync($"/v1/database/roles/{role}", body.ToJsonString()).ExpectAsync(204);
            return (string)(await server.GetAsync($"/v1/database/creds/{role}").ExpectAsync(200))["data"]!["username"]!;
        }
    }

    [Fact]
    public async Task Renew_UserWasDropped_IsAnInvalidLease()
    {
        await db.DefineAsync("dropped");
        var (id, user, _) = await db.IssueAsync("dropped");
        await db.Postgres.QueryAsync($"DROP ROLE \"{user}\"");

        await db.LeaseAsync("renew", id).ExpectErrorAsync(400, "invalid lease");
    }

    [Fact]
    public async Task Revoke_DatabaseIsDownAndTheRoleDeleted_IsFinishedWhenItReturns()
    {
        await db.DefineAsync("outage");
        var (id, user, _) = await db.IssueAsync("outage");
        await db.Postgres.StopAsync();
        try
        {
            await db.Acl.VaultAsync("GET", "database/creds/outage").ExpectErrorAsync(503, "Cannot connect");
            await db.Acl.VaultAsync("DELETE", "database/roles/outage").ExpectAsync(204);
            await db.LeaseAsync("revoke", id).ExpectErrorAsync(503, "will be retried");
            await db.LeaseAsync("renew", id).ExpectErrorAsync(400, "invalid lease");
            Assert.Single(
                (await db.Acl.VaultAsync("LIST", "sys/leases/lookup/database/creds/outage").ExpectAsync(200))["data"]!["keys"]!.AsArray());
        }
        finally
        {
            await db.Postgres.StartAsync();
        }

        await UntilGoneAsync(id);
        Assert.False(await db.Postgres.HasUserAsync(user));
    }

    [Fact]
    public async Task RevokePrefix_EndsThatRolesLeasesOnly_AndThenTheConnectionCanBeDeleted()
    {
        await db.ConnectAsync("second", $"postgres://{{{{username}}}}:{{{{password}}}}@127.0.0.1:1,localhost:{db.Postgres.Port}/postgres")
            .ExpectAsync(204);
        await Task.WhenAll(db.DefineAsync("web", connection: "second"), db.DefineAsync("web2"));
        var (first, second, other) = (await db.IssueAsync("web"), await db.IssueAsync("web"), await db.IssueAsync("web2"));
        await db.Acl.VaultAsync("DELETE", "database/config/second").ExpectErrorAsync(409, "role web");
        await db.Acl.VaultAsync("DELETE", "database/roles/web").ExpectAsync(204);
        await db.Acl.VaultAsync("DELETE", "database/config/second").ExpectErrorAsync(409, "2 leases");

        await db.Acl.VaultAsync("PUT", "sys/leases/revoke-prefix/database/creds/web").ExpectAsync(204);

        var exist = await Task.WhenAll(new[] { first, second, other }.Select(lease => db.Postgres.HasUserAsync(lease.User)));
        Assert.Equal([false, false, true], exist);
        await db.Acl.VaultAsync("DELETE", "database/config/second").ExpectAsync(204);
    }

    [Fact]
    public async Task Revoke_UserOwnsATableInAnotherDatabase_CanNoLongerLogIn()
    {
        await db.DefineAsync("elsewhere");
        var (id, user, password) = await db.IssueAsync("elsewhere");
        await db.Postgres.QueryAsync("CREATE DATABASE other");
        await db.Postgres.QueryAsync($"CREATE TABLE t(); ALTER TABLE t OWNER TO \"{user}\"", database: "other");

        await db.LeaseAsync("revoke", id).ExpectAsync(204);

        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() => db.Postgres.QueryAsync("SELECT 1", user, password));
        Assert.Contains("not permitted to log in", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RevokeForce_DatabaseIsGoneForGood_RemovesTheLease()
    {
        await db.ConnectAsync("lost", db.Postgres.Url).ExpectAsync(204);
        await db.DefineAsync("lost", connection: "lost");
        var (id, _, _) = await db.IssueAsync("lost");
        await db.Acl.VaultAsync("PUT", "database/config/lost", $$"""
            {"connection_url":"postgresql://u:p@127.0.0.1:{{FreePorts.Next()}}/db","verify_connection":"false"}
            """).ExpectAsync(204);

        await db.Acl.VaultAsync("PUT", "sys/leases/revoke-force/database/creds/lost").ExpectAsync(204);

        await db.LeaseAsync("lookup", id).ExpectErrorAsync(400, "invalid lease");
    }

    [Fact]
    public async Task Issue_GroupDoesNotExist_SaysSoAndLeavesNoLease()
    {
        await db.DefineAsync("typo", group: "raeder");

        await db.Acl.VaultAsync("GET", "database/creds/typo").ExpectErrorAsync(500, "role \"raeder\" does not exist");

        await Eventually.HoldsAsync("the lease is swept", async () =>
            (await db.Acl.VaultAsync("LIST", "sys/leases/lookup/database/creds/typo")).Status == HttpStatusCode.NotFound);
    }

    [Fact]
    public async Task Config_BadInput_IsRefusedAndThePasswordIsNeverShown()
    {
        await db.ConnectAsync("bad", db.Postgres.Url, "wrong").ExpectErrorAsync(503, "password authentication failed");
        await db.ConnectAsync("bad", db.Postgres.Url, "").ExpectErrorAsync(400, "must be set");
        await db.ConnectAsync("bad", "host=db user=x").ExpectErrorAsync(400, "must have the form");
        await db.ConnectAsync("bad", "postgresql://127.0.0.1:99999/db").ExpectErrorAsync(503, "Cannot connect");
        await db.ConnectAsync("bad", db.Postgres.Url + "?sslmode=always").ExpectErrorAsync(400, "sslmode");
        await db.ConnectAsync("bad", db.Postgres.Url + "?sslmode=require").ExpectErrorAsync(503, "SSL");
        await db.Acl.VaultAsync("PUT", "database/roles/bad", """{"db_name":"main","creation_statements":"x"}""")
            .ExpectErrorAsync(400, "member_of");
        await db.Acl.VaultAsync("GET", "database/config/bad").ExpectAsync(404);

        var shown = (await db.Acl.VaultAsync("GET", "database/config/main").ExpectAsync(200))["data"]!["connection_details"]!;
        Assert.Equal($$"""{"connection_url":"{{db.Postgres.Url}}","username":"manager"}""", shown.ToJsonString());
    }

    private Task<TimeSpan> UntilGoneAsync(string id) =>
        Eventually.HoldsAsync("the lease is gone", async () => (await db.LeaseAsync("lookup", id)).Status == HttpStatusCode.BadRequest);
}
