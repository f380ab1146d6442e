using System.Net;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

/// <summary>A server that issues database credentials, and the calls that are the same for every kind of database.</summary>
public abstract class LeaseFixture
{
    internal AclServer Acl { get; } = new();

    internal async Task<(string Id, string User, string Password)> IssueAsync(string role)
    {
        var response = await Acl.VaultAsync("GET", $"database/creds/{role}").ExpectAsync(200);
        return ((string)response["lease_id"]!, (string)response["data"]!["username"]!, (string)response["data"]!["password"]!);
    }

    internal Task<Reply> LeaseAsync(string verb, string id, string more = "") =>
        Acl.VaultAsync("PUT", $"sys/leases/{verb}", $$"""{"lease_id":"{{id}}"{{more}}}""");

    internal Task<TimeSpan> UntilNoLeaseAsync(string role) => Eventually.HoldsAsync("the leases are gone", async () =>
        (await Acl.VaultAsync("LIST", $"sys/leases/lookup/database/creds/{role}")).Status == HttpStatusCode.NotFound);
}
