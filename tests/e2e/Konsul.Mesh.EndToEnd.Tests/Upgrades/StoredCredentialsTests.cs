using System.Net;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>No API shows the secrets with which a server logs in elsewhere, so only their use proves that an upgrade kept them.</summary>
public sealed class StoredCredentialsTests
{
    [Fact]
    public async Task OidcMethod_ConfiguredInThePreviousRelease_StillLogsIn()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1);
        await using var provider = await SampleProvider.StartAsync();
        using var api = new AdminClient(cluster, 0);
        await SampleSignOn.WriteMethodAsync(api, provider, "company");
        var before = await SampleSignOn.LogInAsync(api, "company");

        await cluster.KillAsync(0);
        await cluster.StartAgainAsync(0);
        var after = await SampleSignOn.LogInAsync(api, "company");

        await before.AssertRememberedAsync(api);
        await after.AssertRememberedAsync(api);
    }

    [Fact]
    public async Task MySqlConnection_ConfiguredInThePreviousRelease_StillIssuesAndRevokes()
    {
        Assert.SkipUnless(MariaDbProcess.IsInstalled, "MariaDB is not installed");
        await using var cluster = await PreviousRelease.StartServersAsync(1);
        await using var database = await MariaDbProcess.CreateAsync();
        using var api = new AdminClient(cluster, 0);
        await SampleMySql.ConnectAsync(api, database);
        var before = await SampleLease.IssueAsync(api);
        Assert.True(await database.HasUserAsync(before.User));

        await cluster.KillAsync(0);
        await cluster.StartAgainAsync(0);
        var after = await SampleLease.IssueAsync(api);
        await api.SendAsync(HttpMethod.Put, $"/v1/sys/leases/revoke/{before.Lease}", expected: HttpStatusCode.NoContent);

        await Eventually.HoldsAsync("the earlier user is dropped", async () => !await database.HasUserAsync(before.User));
        Assert.True(await database.HasUserAsync(after.User));
    }
}
