using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>Connects a server to MariaDB, so that it stores the encrypted connection, a role with statements, and leases.</summary>
public static class SampleMySql
{
    private const string Name = "orders";
    private const string Password = "sample-password";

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

    public static async Task<(string Lease, string User)> IssueAsync(AdminClient api)
    {
        var issued = JsonNode.Parse(await api.GetAsync($"/v1/database/creds/{Name}"))!;
        return ((string)issued["lease_id"]!, (string)issued["data"]!["username"]!);
    }

    /// <summary>The connection, the role and its only lease. None of the requests reaches the database.</summary>
    public static async Task<HashSet<string>> DumpAsync(AdminClient api)
    {
        const string Leases = $"database/creds/{Name}/";
        var listing = JsonNode.Parse(await api.GetAsync($"/v1/sys/leases/lookup/{Leases}?list=true&consistent"))!;
        var id = Leases + (string)Assert.Single(listing["data"]!["keys"]!.AsArray())!;

        var dump = await ApiDump.ReadAsync(api.GetAsync, [$"/v1/database/config/{Name}", $"/v1/database/roles/{Name}"]);
        dump.UnionWith(await ApiDump.ReadAsync(path => api.PutAsync(path, $$"""{"lease_id": "{{id}}"}"""), ["/v1/sys/leases/lookup"]));

        // These differ from one request to the next.
        dump.RemoveWhere(line => line.Contains(" .request_id = ", StringComparison.Ordinal));
        dump.RemoveWhere(line => line.Contains(" .data.ttl = ", StringComparison.Ordinal));
        return dump;
    }
}
