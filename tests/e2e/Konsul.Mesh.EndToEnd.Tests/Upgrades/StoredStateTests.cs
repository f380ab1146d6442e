using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>
/// The published server opens everything that a server of the previous release stored. RecordedServerTests opens the Raft data directory,
/// the etcd log and the snapshot archive of every release, so these tests repeat only some of that.
/// </summary>
public sealed class StoredStateTests
{
    [Fact]
    public async Task EtcdLog_WithSnapshotAndLogTail_OpensWhole()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1, LogEngine.Etcd);
        using var api = new AdminClient(cluster, 0);
        var state = new SampleState();
        await state.WriteAsync(api, "snapshot");
        await state.ImportFromPeerAsync(cluster, "snapshot");
        await SampleCa.RotateToRsaAsync(api);
        await LogSnapshot.ForceAsync(api, cluster.DataDirectory(0));
        await state.WriteAsync(api, "tail");
        await SampleCa.RotateToIntermediateAsync(api);
        await state.AssertUsableAsync(api);
        var (dump, metrics) = (await state.DumpAsync(api), MetricNames.Parse(await api.GetAsync("/metrics")));

        await cluster.KillAsync(0);
        await cluster.StartAgainAsync(0);

        await state.AssertOpenedAsync(api, dump);
        await state.WriteAsync(api, "current");
        await state.ImportFromPeerAsync(cluster, "current");
        await SampleCa.RotateAsync(api);
        await LogSnapshot.ForceAsync(api, cluster.DataDirectory(0));
        await MetricNames.AssertExposedAsync(metrics, () => api.GetAsync("/metrics"));
    }

    [Fact]
    public async Task EtcdLog_ReadByAServerWithoutLocalData_OpensWhole()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1, LogEngine.Etcd);
        using var api = new AdminClient(cluster, 0);
        var state = new SampleState();
        await state.WriteAsync(api, "log");
        var dump = await state.DumpAsync(api);

        await cluster.KillAsync(0);
        Directory.Delete(cluster.DataDirectory(0), recursive: true);
        await cluster.StartAgainAsync(0);

        await state.AssertOpenedAsync(api, dump);
    }

    [Fact]
    public async Task SnapshotArchive_RestoredIntoANewCluster_OpensWhole()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1);
        using var api = new AdminClient(cluster, 0);
        var state = new SampleState();
        await state.WriteAsync(api, "archive");
        await SampleCa.RotateToIntermediateAsync(api);
        var dump = await state.DumpForRestoreAsync(api);
        using var archive = new ByteArrayContent(await api.Http.GetByteArrayAsync("/v1/snapshot"));

        // The key encryption key is a sibling of the data directory, so it survives.
        await cluster.KillAsync(0);
        Directory.Delete(cluster.DataDirectory(0), recursive: true);
        await cluster.StartAgainAsync(0);
        await Eventually.HoldsAsync("the new cluster is empty", async () => await api.Http.GetStringAsync("/v1/query") == "[]");
        using var response = await api.Http.PutAsync("/v1/snapshot", archive);

        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        await state.AssertOpenedAsync(api, dump);
    }

    /// <summary>No API shows the stored token, so only a renewal proves that it was kept.</summary>
    [Fact]
    public async Task VaultIssuer_ConfiguredInThePreviousRelease_StillRenews()
    {
        Assert.SkipUnless(VaultProcess.IsInstalled, "vault is not installed");
        await using var vault = await VaultProcess.StartAsync();
        await using var cluster = await PreviousRelease.StartServersAsync(1);
        using var api = new AdminClient(cluster, 0);
        await SampleIssuer.FollowAsync(api, vault);

        await cluster.KillAsync(0);
        await vault.NewRootAsync("Next Root");
        await cluster.StartAgainAsync(0);

        await Eventually.HoldsAsync("Vault's next root has signed an intermediate", async () =>
        {
            using var intermediate = await SampleIssuer.ActiveIntermediateAsync(api);
            return intermediate.Issuer == "CN=Next Root";
        });
    }
}
