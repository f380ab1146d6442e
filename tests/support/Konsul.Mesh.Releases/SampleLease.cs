using System.Text.Json.Nodes;

namespace Konsul.Mesh.Releases;

/// <summary>Issues and reads the leases of the role that <see cref="SampleMySql"/> or <see cref="SamplePostgres"/> writes.</summary>
public static class SampleLease
{
    /// <summary>The name of both the connection and the role.</summary>
    public const string Name = "orders";

    /// <summary>The password with which the server logs in to the database.</summary>
    public const string Password = "sample-password";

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
