using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Diagnostics;
using Konsul.Mesh.Server.Tests.Features.Acl;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

/// <summary>Which connections verify their database. None is opened here; the end-to-end scenarios have databases on other hosts.</summary>
public sealed class DatabaseTrustTests(AclServer acl) : IClassFixture<AclServer>
{
    private const string Legacy = "postgresql://db.test/shop";

    [Theory]
    [InlineData("db.test/shop", "db.test/shop?sslmode=verify-full")]
    [InlineData("192.0.2.1:5433/shop?", "192.0.2.1:5433/shop?sslmode=verify-full")]
    [InlineData("localhost,db.test/shop", "localhost,db.test/shop?sslmode=verify-full")]
    [InlineData("localhost.example.com/shop", "localhost.example.com/shop?sslmode=verify-full")]
    [InlineData("db.test/shop?sslrootcert=sslmode=ca.pem", "db.test/shop?sslrootcert=sslmode=ca.pem&sslmode=verify-full")]
    [InlineData("db.test/shop?sslmode=prefer", "db.test/shop?sslmode=prefer")]
    [InlineData("127.0.0.2,[::1]:5433,LOCALHOST/shop", "127.0.0.2,[::1]:5433,LOCALHOST/shop")]
    public async Task Postgres_OnAnotherMachine_IsVerifiedUnlessTheUrlNamesAMode(string written, string stored)
    {
        var name = $"{Guid.NewGuid()}";
        await WriteAsync(name, "postgresql-database-plugin", $"postgresql://{written}").ExpectAsync(204);

        var shown = await acl.VaultAsync("GET", $"database/config/{name}").ExpectAsync(200);

        Assert.Equal($"postgresql://{stored}", (string?)shown["data"]!["connection_details"]!["connection_url"]);
    }

    [Theory]
    [InlineData(Legacy, "Unverified")]
    [InlineData("postgresql://other.test/shop", "Verified")]
    public void Postgres_StoredUnverified_StaysSoOnlyForTheSameHost(string url, string trust)
    {
        var stored = new DatabaseConnection(Legacy, "user", "old");

        var written = DatabaseConnection.ParsePostgres(url, "user", "new").VerifyingByDefault(stored);

        Assert.Equal(trust, $"{written.FindTrust()}");
    }

    [Theory]
    [InlineData("tcp(db.test)/", "Verified")]
    [InlineData("tcp([2001:db8::1])/", "Verified")]
    [InlineData("tcp(localhost)/", "Local")]
    [InlineData("tcp([::1])/", "Local")]
    [InlineData("tcp(db.test)/?tls=preferred", "Waived")]
    [InlineData("tcp(db.test)/?tls=false tcp(db.test)/", "Waived")]
    [InlineData("tcp(db.test)/?tls=preferred tcp(db.test)/", "Unverified")]
    [InlineData("tcp(db.test)/?tls=false tcp(other.test)/", "Verified")]
    [InlineData("tcp(localhost)/ tcp(db.test)/", "Verified")]
    public async Task MySql_OnAnotherMachine_IsVerifiedUnlessAModeWasNamedForThatHost(string urlsInTurn, string trust)
    {
        var name = $"{Guid.NewGuid()}";
        foreach (var url in urlsInTurn.Split(' '))
        {
            await WriteAsync(name, "mysql-database-plugin", url).ExpectAsync(204);
        }

        var server = acl.Server.Server;
        var stored = new DatabaseStore(server.Cipher).Connection(server.State, name)!;
        Assert.Equal(trust, $"{stored.FindTrust()}");
    }

    [Theory]
    [InlineData(Legacy, "Warning")]
    [InlineData(Legacy + "?sslmode=require", "Ok")]
    [InlineData(Legacy + "?sslmode=verify-full", "")]
    [InlineData("postgresql://127.0.0.1/shop", "")]
    public void Check_WarnsOnlyOfAConnectionThatIsUnverifiedByDefault(string url, string status) =>
        Assert.Equal(status, $"{DatabaseFindings.OfTrust(new DatabaseConnection(url, "user", "password").FindTrust())?.Status}");

    private Task<Functional.Reply> WriteAsync(string name, string plugin, string url)
    {
        var body = new JsonObject
        {
            ["plugin_name"] = plugin,
            ["connection_url"] = url,
            ["username"] = "manager",
            ["password"] = "hunter2",
            ["verify_connection"] = false,
        };
        return acl.VaultAsync("PUT", $"database/config/{name}", body.ToJsonString());
    }
}
