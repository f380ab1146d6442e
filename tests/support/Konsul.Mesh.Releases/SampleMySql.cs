using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>Connects a server to MariaDB, so that it stores the encrypted connection and a role with statements.</summary>
public static class SampleMySql
{
    private const string Name = SampleLease.Name;
    private const string Password = SampleLease.Password;

    public static JsonObject Connection(string address) => new()
    {
        ["plugin_name"] = "mysql-database-plugin",
        ["connection_url"] = "{{username}}:{{password}}@" + $"tcp({address})/",
        ["username"] = "konsul",
        ["password"] = Password,
    };

    public static JsonObject Role(string connection) => new()
    {
        ["db_name"] = connection,
        ["creation_statements"] = "CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}';",
        ["revocation_statements"] = "DROP USER '{{name}}'@'%';",
        ["default_ttl"] = "2h",
        ["max_ttl"] = "24h",
    };

    public static async Task ConnectAsync(AdminClient api, MariaDbProcess database)
    {
        await database.QueryAsync($"""
            CREATE USER konsul IDENTIFIED BY '{Password}';
            GRANT CREATE USER, PROCESS, CONNECTION ADMIN ON *.* TO konsul;
            """);
        var connection = Connection($"{database.Address}:{database.Port}");
        await api.SendAsync(HttpMethod.Post, $"/v1/database/config/{Name}", connection.ToJsonString(), HttpStatusCode.NoContent);
        await api.SendAsync(HttpMethod.Post, $"/v1/database/roles/{Name}", Role(Name).ToJsonString(), HttpStatusCode.NoContent);
    }
}
