using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Servers of the previous release and of the current build apply one log and reach the same state.</summary>
/// <remarks>Each log engine has a class of its own, so that the two can run side by side.</remarks>
public abstract partial class MixedClusterTests(LogEngine engine)
{
    /// <summary>The server features that the previous release lacks.</summary>
    private static readonly string[] UnreleasedFeatures =
        ["concurrency_limit", "history_compaction", "kv_purge", "live_restore", "trial_evidence"];

    [Fact]
    public async Task RollingUpgrade_WithAcls_StatesStayEqualAndSidecarsKeepWorking()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(3, engine);
        using AdminClient first = new(cluster, 0), second = new(cluster, 1), third = new(cluster, 2);
        AdminClient[] servers = [first, second, third];
        var state = new SampleState();
        await state.WriteAsync(first, "before");
        await using var mesh = new MixedSidecars(cluster.GrpcAddress(1));
        await mesh.StartAsync(first);
        await mesh.AssertCallsFollowIntentionsAsync(first);
        await AssertEqualStatesAsync(servers, state);
        var metrics = MetricNames.Parse(await ScrapeAsync(servers));

        foreach (var (server, upgraded) in servers.Index())
        {
            Assert.Equal(0, await cluster.StopAsync(server));
            await cluster.StartAgainAsync(server);
            await cluster.AreReadyAsync();
            await AssertMissingFeaturesAsync(upgraded, oldServers: 2 - server);

            // The last server runs the previous release until the last step, so each version applies the other's commands.
            // The sets use every feature of that release, so a mixed cluster must accept them.
            await state.WriteAsync(third, $"third{server}");
            if (engine == LogEngine.Raft)
                await MakeLeaderAsync(cluster, upgraded, server);
            await state.WriteAsync(upgraded, $"upgraded{server}");
            if (server == 0)
            {
                await SampleCa.RotateToRsaAsync(upgraded);
                await state.ImportFromPeerAsync(cluster, "mixed");
            }

            await mesh.AssertCallsFollowIntentionsAsync(upgraded);
            await AssertEqualStatesAsync(servers, state);
            if (server == 0)
                await state.AssertUsableAsync(third);
        }

        await state.AssertUsableAsync(first);
        await state.AssertRolloutsUndoAsync(first);
        await state.AssertReleasesRollBackAsync(first);
        await state.AssertTrialsEndAsync(first);
        await MetricNames.AssertExposedAsync(metrics, () => ScrapeAsync(servers));
    }

    private static async Task AssertMissingFeaturesAsync(AdminClient upgraded, int oldServers)
    {
        var features = JsonNode.Parse(await upgraded.GetAsync("/v1/operator/features"))!.AsArray();
        Assert.All(features, feature =>
        {
            var isUnreleased = UnreleasedFeatures.Contains((string)feature!["Name"]!);
            Assert.Equal(isUnreleased ? oldServers : 0, feature["MissingOnServers"]!.AsArray().Count);
        });
    }

    private static async Task<string> ScrapeAsync(AdminClient[] servers) =>
        string.Concat(await Task.WhenAll(servers.Select(server => server.GetAsync("/metrics"))));

    private static Task MakeLeaderAsync(ClusterProcesses cluster, AdminClient api, int server) =>
        Eventually.HoldsAsync($"server {server} leads", async () =>
        {
            if (await cluster.LeaderAsync() == server)
                return true;
            var members = JsonNode.Parse(await api.GetAsync("/v1/operator/raft/configuration"))!["Servers"]!.AsArray();
            var id = members.Single(member => (string)member!["Address"]! == cluster.RaftAddress(server))!["ID"];
            await api.SendAsync(HttpMethod.Post, $"/v1/operator/raft/transfer-leader?id={id}");
            return false;
        });

    private static async Task AssertEqualStatesAsync(AdminClient[] servers, SampleState state)
    {
        await servers[0].PutAsync("/v1/kv/barrier", $"{Guid.NewGuid()}");
        var index = (long)JsonNode.Parse(await servers[0].GetAsync("/v1/kv/barrier?consistent"))![0]!["ModifyIndex"]!;
        await Task.WhenAll(servers.Select(server => server.GetAsync($"/v1/kv/barrier?stale&index={index - 1}")));
        var dumps = await Task.WhenAll(servers.Select(state.DumpAsync));
        Assert.All(dumps, dump => ApiDump.AssertContains(dumps[^1], dump));

        foreach (var server in servers)
        {
            await Eventually.HoldsAsync($"{server.Http.BaseAddress} finds equal digests at index {index} or later", async () =>
            {
                var audit = AuditSample().Matches(await server.GetAsync("/metrics"));
                var values = audit.ToLookup(m => m.Groups[1].Value, m => double.Parse(m.Groups[2].Value, CultureInfo.InvariantCulture));
                return values["agreed_index"].Single() >= index && values["differing"].Max() == 0 ? null : string.Join(", ", audit);
            });
        }
    }

    [GeneratedRegex(@"^konsul_raft_state_(agreed_index|differing)\S* (\S+)", RegexOptions.Multiline)]
    private static partial Regex AuditSample();

    public sealed class OnRaft() : MixedClusterTests(LogEngine.Raft);

    public sealed class OnEtcd() : MixedClusterTests(LogEngine.Etcd);
}
