using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>Connects a server to PostgreSQL, so that it stores the encrypted connection and a role without statements.</summary>
internal static class SamplePostgres
{
    public static async Task ConnectAsync(AdminClient api, PostgresProcess database)
    {
        await database.QueryAsync($"CREATE ROLE konsul LOGIN SUPERUSER PASSWORD '{SampleLease.Password}'; CREATE ROLE readers");
        var connection = new JsonObject { ["connection_url"] = database.Url, ["username"] = "konsul", ["password"] = SampleLease.Password };
        var role = new JsonObject { ["db_name"] = SampleLease.Name, ["member_of"] = "readers", ["default_ttl"] = "2h" };
        await api.SendAsync(HttpMethod.Post, $"/v1/database/config/{SampleLease.Name}", $"{connection}", HttpStatusCode.NoContent);
        await api.SendAsync(HttpMethod.Post, $"/v1/database/roles/{SampleLease.Name}", $"{role}", HttpStatusCode.NoContent);
    }
}
