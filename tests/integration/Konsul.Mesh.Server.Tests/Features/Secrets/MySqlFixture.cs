using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

/// <summary>A server connected to MariaDB as a user with only the privileges that the guide names.</summary>
public sealed class MySqlFixture : LeaseFixture, IAsyncLifetime
{
    public const string Password = "p@ss:/;wo(rd)?=\"";
    public const string CreateUser = "CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}';";
    public const string Reader = CreateUser + "GRANT SELECT ON shop.* TO '{{name}}'@'%';";

    private MariaDbProcess? _mariadb;

    internal MariaDbProcess MariaDb
    {
        get
        {
            Assert.SkipWhen(_mariadb is null, "MariaDB is not installed");
            return _mariadb;
        }
    }

    internal string Url => "{{username}}:{{password}}@" + $"tcp(127.0.0.1:{MariaDb.Port})/";

    public async ValueTask InitializeAsync()
    {
        await Acl.InitializeAsync();
        if (!MariaDbProcess.IsInstalled)
            return;
        _mariadb = await MariaDbProcess.CreateAsync();
        await _mariadb.QueryAsync($"""
            CREATE DATABASE shop; CREATE TABLE shop.orders AS SELECT 7 AS id;
            CREATE USER manager IDENTIFIED BY '{Password}';
            GRANT CREATE USER, PROCESS, CONNECTION ADMIN ON *.* TO manager;
            GRANT SELECT, INSERT, UPDATE ON shop.* TO manager WITH GRANT OPTION;
            """);
        await ConnectAsync("main").ExpectAsync(204);
    }

    public async ValueTask DisposeAsync()
    {
        await Acl.DisposeAsync();
        if (_mariadb is not null)
            await _mariadb.DisposeAsync();
    }

    internal Task<Reply> ConnectAsync(string name, params (string Field, JsonNode? Value)[] fields)
    {
        var body = new JsonObject
        {
            ["plugin_name"] = "mysql-database-plugin",
            ["connection_url"] = Url,
            ["username"] = "manager",
            ["password"] = Password,
        };
        return WriteAsync($"database/config/{name}", body, fields);
    }

    internal Task<Reply> DefineAsync(string role, params (string Field, JsonNode? Value)[] fields)
    {
        _ = MariaDb;
        return WriteAsync($"database/roles/{role}", new JsonObject { ["db_name"] = "main", ["creation_statements"] = Reader }, fields);
    }

    private Task<Reply> WriteAsync(string path, JsonObject body, (string Field, JsonNode? Value)[] fields)
    {
        foreach (var (field, value) in fields)
            body[field] = value;
        return Acl.VaultAsync("PUT", path, body.ToJsonString());
    }
}
