using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

/// <summary>A server connected to PostgreSQL as a user that may create roles but is no superuser, as in a hosted database.</summary>
public sealed class DatabaseFixture : LeaseFixture, IAsyncLifetime
{
    public const string Password = "p@ss;'word=\"";

    /// <summary>A legal role name that breaks SQL if it is not quoted.</summary>
    public const string Group = "App \"RW\"; DROP TABLE orders;-- $1 %s é";

    private PostgresProcess? _postgres;

    internal PostgresProcess Postgres
    {
        get
        {
            Assert.SkipWhen(_postgres is null, "PostgreSQL is not installed");
            return _postgres;
        }
    }

    public async ValueTask InitializeAsync()
    {
        await Acl.InitializeAsync();
        if (PostgresProcess.Binaries is null)
            return;
        _postgres = await PostgresProcess.CreateAsync();
        var group = $"\"{Group.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
        await _postgres.QueryAsync($"""
            CREATE ROLE manager LOGIN CREATEROLE PASSWORD $${Password}$$; CREATE ROLE {group} ADMIN manager;
            CREATE TABLE orders AS SELECT 7 AS id; GRANT SELECT ON orders TO {group}; GRANT CREATE ON SCHEMA public TO {group};
            """);
        await ConnectAsync("main", _postgres.Url).ExpectAsync(204);
    }

    public async ValueTask DisposeAsync()
    {
        await Acl.DisposeAsync();
        if (_postgres is not null)
            await _postgres.DisposeAsync();
    }

    internal Task<Functional.Reply> ConnectAsync(string name, string url, string password = Password) => Acl.VaultAsync(
        "PUT", $"database/config/{name}",
        new JsonObject { ["connection_url"] = url, ["username"] = "manager", ["password"] = password }.ToJsonString());

    internal Task DefineAsync(string role, string ttl = "1h", string group = Group, string connection = "main")
    {
        _ = Postgres;
        var body =
            new JsonObject { ["db_name"] = connection, ["member_of"] = new JsonArray(group), ["default_ttl"] = ttl, ["max_ttl"] = "3h" };
        return Acl.VaultAsync("PUT", $"database/roles/{role}", body.ToJsonString()).ExpectAsync(204);
    }
}
