using System.Net;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit.Processes;
using Konsul.Mesh.TestKit.Wan;
using static Konsul.Mesh.EndToEnd.Tests.Wan.WanFixture;

namespace Konsul.Mesh.EndToEnd.Tests.Wan;

/// <summary>Runs the commands of the runbook's sections, and expects the first words of the output that it shows.</summary>
public sealed partial class RunbookTests(WanFixture fixture) : IClassFixture<WanFixture>
{
    private const string Failover = "konsulctl datacenter failover --from dc1 --to dc2";

    [Fact]
    public async Task PrimaryLost_RunbookFollowed_TrustHoldsAndTheOldPrimaryIsFenced()
    {
        var mesh = await fixture.ServingAsync();
        var (dc1, dc2, dc3) = (mesh.Dc1, mesh.Dc2, mesh.Dc3);
        await using var there = new WanLoad(dc2, WanRoute.Database);
        await using var back = new WanLoad(dc3, WanRoute.Database);
        await FollowAsync(dc2, "Prepare");
        await UntilPrintsAsync(dc2, $"{Failover} --force", "Failover refused: dc1 still responds to", 1);
        await WanDatacenter.UntilAsync("dc3 has the key", () => dc3.GetAsync("/v1/kv/drill/primary?global&stale"));
        await WanDatacenter.UntilAsync("dc2 has the key", () => dc2.GetAsync("/v1/kv/drill/primary?global&stale"));

        mesh.Silence(dc1);
        await dc1.PutAsync("/v1/kv/drill/unreplicated?global", "only in dc1");
        await dc1.PutAsync("/v1/connect/intentions/exact?source=late&destination=api", """{"Action":"allow"}""");
        await dc1.KillAsync(dc1.ServerUnits());
        await FollowAsync(dc2, "Fail over");

        await dc3.UntilReplicatingAsync(lost: "dc1");
        await UntilPrintsAsync(dc3, "konsulctl kv get --global drill/primary", "^dc2$");
        await dc3.PutAsync("/v1/connect/intentions/exact?source=new&destination=api", """{"Action":"deny"}""");
        using (var bootstrap = await dc2.SendAsync(HttpMethod.Put, "/v1/acl/bootstrap"))
            Assert.Equal(HttpStatusCode.Forbidden, bootstrap.StatusCode);
        await WanMesh.UntilSignedByAsync(dc2, dc3);

        // Healed any earlier, dc1's gateway could still deliver the last changes.
        mesh.Heal();
        dc1.Restart();
        await FollowAsync(dc1, "When the old primary returns");
        await UntilPrintsAsync(dc1, "konsulctl intention list", "(?s)^(?!.*late).*new");
        await dc1.PutAsync("/v1/kv/drill/from-dc1?global", "forwarded");
        Assert.Single((await dc2.GetAsync("/v1/kv/drill/from-dc1")).AsArray());
        await UntilPrintsAsync(dc1, "konsulctl kv get drill/unreplicated", "^only in dc1$");
        await WanMesh.UntilSignedByAsync(dc2, dc1);
        await mesh.UntilServingAsync();

        await there.UntilServedAsync("dc3-db");
        await back.UntilServedAsync("dc2-db");
        Assert.Empty(there.Failures.Concat(back.Failures));

        await dc1.KillAsync(dc1.ServerUnits());
        await FollowAsync(dc2, "If it is gone for good");
        Assert.Equal("""["dc2","dc3"]""", (await dc2.GetAsync("/v1/catalog/datacenters")).ToJsonString());
    }

    private static async Task FollowAsync(WanDatacenter datacenter, string heading)
    {
        var page = await File.ReadAllTextAsync(Path.Combine(Programs.Root, "docs", "guides", "disaster-recovery.md"));
        var commands = Command().Matches(page.Split("\n## ").Single(s => s.StartsWith(heading + "\n", StringComparison.Ordinal)));
        Assert.NotEmpty(commands);
        foreach (Match match in commands)
        {
            var words = match.Groups["line"].Captures.Select(line => line.Value.Split(' ', StringSplitOptions.RemoveEmptyEntries).Take(3));
            var pattern = string.Concat(words.Select(first => $"(?=.*{string.Join(" +", first.Select(Regex.Escape))})"));
            var command = match.Groups["command"].Value;
            await UntilPrintsAsync(datacenter, command, $"(?s)^{pattern}", command.EndsWith("# exits 1", StringComparison.Ordinal) ? 1 : 0);
        }
    }

    [GeneratedRegex(@"^ *\$ (?<command>.+)\n( *(?<line>[^$` \n].*)\n)*", RegexOptions.Multiline)]
    private static partial Regex Command();
}
