using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>The current server opens everything that a server of the previous release stored.</summary>
public sealed class StoredStateTests
{
    [Theory]
    [InlineData(LogEngine.Raft)]
    [InlineData(LogEngine.Etcd)]
    public async Task DataDirectory_WithSnapshotAndLogTail_OpensWhole(LogEngine engine)
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1, engine);
        using var api = new AdminClient(cluster, 0);
        using var state = new SampleState();
        await state.WriteAsync(api, "snapshot");
        await SampleState.RotateRootAsync(api);
        await ForceSnapshotAsync(api, cluster.DataDirectory(0));
        await state.WriteAsync(api, "tail");
        await SampleState.RotateRootAsync(api);
        await state.AssertUsableAsync(api);
        var (dump, metrics) = (await state.DumpAsync(api), MetricNames.Parse(await api.GetAsync("/metrics")));

        await cluster.KillAsync(0);
        await cluster.StartAgainAsync(0);

        await AssertOpenedAsync(api, state, dump);
        await state.WriteAsync(api, "current");
        await SampleState.RotateRootAsync(api);
        await ForceSnapshotAsync(api, cluster.DataDirectory(0));
        await MetricNames.AssertExposedAsync(metrics, () => api.GetAsync("/metrics"));
    }

    [Fact]
    public async Task EtcdLog_ReadByAServerWithoutLocalData_OpensWhole()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1, LogEngine.Etcd);
        using var api = new AdminClient(cluster, 0);
        using var state = new SampleState();
        await state.WriteAsync(api, "log");
        var dump = await state.DumpAsync(api);

        await cluster.KillAsync(0);
        Directory.Delete(cluster.DataDirectory(0), recursive: true);
        await cluster.StartAgainAsync(0);

        await AssertOpenedAsync(api, state, dump);
    }

    [Fact]
    public async Task SnapshotArchive_RestoredIntoANewCluster_OpensWhole()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1);
        using var api = new AdminClient(cluster, 0);
        using var state = new SampleState();
        await state.WriteAsync(api, "archive");
        await SampleState.RotateRootAsync(api);
        var dump = await state.DumpAsync(api);

        // A restore keeps the settings of the cluster that it is restored into.
        dump.RemoveWhere(line => line.StartsWith("/v1/operator/autopilot/", StringComparison.Ordinal));
        using var archive = new ByteArrayContent(await api.Http.GetByteArrayAsync("/v1/snapshot"));

        // The key encryption key is a sibling of the data directory, so it survives.
        await cluster.KillAsync(0);
        Directory.Delete(cluster.DataDirectory(0), recursive: true);
        await cluster.StartAgainAsync(0);
        await Eventually.HoldsAsync("the new cluster is empty", async () => await api.Http.GetStringAsync("/v1/query") == "[]");
        using var response = await api.Http.PutAsync("/v1/snapshot", archive);

        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        await AssertOpenedAsync(api, state, dump);
    }

    private static async Task AssertOpenedAsync(AdminClient api, SampleState state, HashSet<string> dump)
    {
        // A consistent read returns once the server has applied its whole log.
        await api.GetAsync("/v1/catalog/nodes?consistent");
        ApiDump.AssertContains(dump, await state.DumpAsync(api));
        await state.AssertUsableAsync(api);
    }

    /// <summary>No API requests a snapshot of the log; a server takes one after 64 MiB of entries.</summary>
    private static async Task ForceSnapshotAsync(AdminClient api, string directory)
    {
        var (before, round) = (Snapshots(), 0);
        await Eventually.HoldsAsync("the server writes a snapshot", async () =>
        {
            await api.PutAsync("/v1/kv/filler", $"{round++}".PadRight(500_000));
            return Snapshots().Except(before).Any();
        });

        string[] Snapshots() => Directory.GetFiles(directory, "*.snap", SearchOption.AllDirectories);
    }
}
