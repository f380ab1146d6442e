using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Traffic;

[Collection(nameof(SharedTrafficMesh))]
public sealed class CountTests(TrafficMesh mesh)
{
    [Fact]
    public async Task Edges_HttpTcpFailingAndDeniedCalls_EveryServerHasTheExactCounts()
    {
        for (var i = 0; i < 5; i++)
            Assert.Equal(TrafficMesh.Usual, await mesh.SendAsync(TrafficMesh.Usual.Keys));
        await mesh.CountedAsync();

        var edges = await mesh.CtlAsync(2, ["edges", "--window", "1h", "-o", "wide", "--quiet"]);
        var stat = await mesh.CtlAsync(1, ["stat", "--to", "api", "--window", "1h", "-o", "wide", "--quiet"]);

        Assert.Equal((0, 0), (edges.Code, stat.Code));
        Assert.Equal(mesh.Expected(), Rows(edges.Output));
        Assert.Equal(mesh.Expected().Where(e => e.Destination == "api"), Rows(stat.Output).Select(e => e with { Destination = "api" }));
        await AssertBreakdownsAsync(0);
    }

    [Fact]
    public async Task Edges_ServerKilledAndRestarted_NothingIsLostOrCountedTwice()
    {
        await mesh.SendAsync(TrafficMesh.Usual.Keys);
        await mesh.CountedAsync();

        await mesh.Cluster.KillAsync(TrafficMesh.ServerOfJob);
        try
        {
            await mesh.SendAsync(TrafficMesh.Usual.Keys.Where(c => c.Source == "web"));
            await mesh.CountedAsync(0, 1);
            await Eventually.HoldsAsync("the lost server is a gap", async () =>
                (await OpenGapsAsync(0)).Contains($"server-unreachable node-{TrafficMesh.ServerOfJob}"));

            // The sidecar of job keeps these reports until its server is back.
            await mesh.SendAsync(TrafficMesh.Usual.Keys.Where(c => c.Source == "job"));
        }
        finally
        {
            await mesh.Cluster.StartAgainAsync(TrafficMesh.ServerOfJob);
            await mesh.Cluster.AreReadyAsync();
        }

        await mesh.CountedAsync();
        await AssertBreakdownsAsync(TrafficMesh.ServerOfJob);
        for (var server = 0; server < mesh.Cluster.Size; server++)
        {
            await Eventually.HoldsAsync($"the gaps of server {server} close", async () =>
                await OpenGapsAsync(server) is { Count: > 0 } gaps ? string.Join(", ", gaps) : null);
        }
    }

    /// <summary>A health check or the autopilot may write during one round; if reports did, every round would fail.</summary>
    [Fact]
    public async Task Report_Traffic_LeavesTheRaftIndexAlone()
    {
        await mesh.CountedAsync();
        await Eventually.HoldsAsync("traffic writes nothing", async () =>
        {
            var leader = await mesh.Cluster.LeaderAsync();
            var before = await LastIndexAsync(leader);
            await mesh.SendAsync(TrafficMesh.Usual.Keys);
            await mesh.CountedAsync();
            var after = await LastIndexAsync(leader);
            return before > 0 && after == before ? null : $"the index went from {before} to {after}";
        });
    }

    private static IEnumerable<EdgeCounts> Rows(string table)
    {
        var rows = table.Split('\n').Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToList();
        return rows.Skip(1).Select(row =>
            EdgeCounts.Read(name => row.ElementAtOrDefault(Array.IndexOf(rows[0], name.ToUpperInvariant())) ?? ""));
    }

    /// <summary>The edges count the sources' reports, so the destination's may still be on their way.</summary>
    private async Task AssertBreakdownsAsync(int server)
    {
        var errors = mesh.Expected().Single(e => e is { Source: "web", Destination: "api" }).Errors;
        foreach (var (by, worst) in new[] { ("route", "GET /fail"), ("status", "500"), ("instance", "api") })
        {
            await Eventually.HoldsAsync($"{worst} has the {errors} errors", async () =>
            {
                var (_, table) = await mesh.CtlAsync(
                    server, ["stat", "api", "--by", by, "--from", "web", "--window", "1h", "-o", "wide", "--quiet"]);
                return Regex.IsMatch(table, $@"ERRORS +ABANDONED +FLAGS +4XX\n{worst}.* {errors} +0 +\S+ +0(\n|$)") ? null : table;
            });
        }
    }

    private async Task<long> LastIndexAsync(int server) =>
        long.Parse($"{(await mesh.ApiAsync(server, "/v1/agent/self"))["Stats"]!["raft"]!["last_log_index"]}", provider: null);

    private async Task<List<string>> OpenGapsAsync(int server)
    {
        var window = (await mesh.ApiAsync(server, "/v1/mesh/traffic/edges?window=1h"))["Window"]!;
        return [.. window["Gaps"]!.AsArray().Where(g => $"{g!["To"]}" == $"{window["To"]}").Select(g => $"{g!["Kind"]} {g["Subject"]}")];
    }
}
