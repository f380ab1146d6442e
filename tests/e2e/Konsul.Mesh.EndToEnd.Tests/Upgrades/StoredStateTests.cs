using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>
/// The published server opens everything that a server of a previous release stored. RecordedServerTests opens the Raft data directory,
/// the etcd log and the snapshot archive of every release, so these tests repeat only some of that.
/// </summary>
public sealed class StoredStateTests
{
    [Theory]
    [InlineData(PreviousRelease.First, LogEngine.Raft)]
    [InlineData(PreviousRelease.First, LogEngine.Etcd)]
    [InlineData(PreviousRelease.Second, LogEngine.Etcd)]
    [InlineData(PreviousRelease.Third, LogEngine.Etcd)]
    [InlineData(PreviousRelease.Fourth, LogEngine.Etcd)]
    [InlineData(PreviousRelease.Fifth, LogEngine.Etcd)]
    [InlineData(PreviousRelease.Sixth, LogEngine.Etcd)]
    public async Task DataDirectory_WithSnapshotAndLogTail_OpensWhole(string commit, LogEngine engine)
    {
        var release = new PreviousRelease(commit);
        await using var cluster = await release.StartServersAsync(1, engine);
        using var api = new AdminClient(cluster, 0);
        var state = new SampleState(commit);
        await state.WriteAsync(api, "snapshot");
        await state.ImportFromPeerIfSupportedAsync(cluster, "snapshot");
        await SampleCa.RotateToRsaIfSupportedAsync(api, release);
        await LogSnapshot.ForceAsync(api, cluster.DataDirectory(0));
        await state.WriteAsync(api, "tail");
        await SampleCa.RotateToIntermediateIfSupportedAsync(api, release);
        await state.AssertUsableAsync(api);
        var (dump, metrics) = (await state.DumpAsync(api), MetricNames.Parse(await api.GetAsync("/metrics")));

        await cluster.KillAsync(0);
        await cluster.StartAgainAsync(0);

        await state.AssertOpenedAsync(api, dump);
        await state.WriteAsync(api, "current");
        await state.ImportFromPeerIfSupportedAsync(cluster, "current");
        await SampleCa.RotateAsync(api);
        await LogSnapshot.ForceAsync(api, cluster.DataDirectory(0));
        await MetricNames.AssertExposedAsync(metrics, () => api.GetAsync("/metrics"));
    }

    [Theory]
    [InlineData(PreviousRelease.First)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task EtcdLog_ReadByAServerWithoutLocalData_OpensWhole(string commit)
    {
        var release = new PreviousRelease(commit);
        await using var cluster = await release.StartServersAsync(1, LogEngine.Etcd);
        using var api = new AdminClient(cluster, 0);
        var state = new SampleState(commit);
        await state.WriteAsync(api, "log");
        var dump = await state.DumpAsync(api);

        await cluster.KillAsync(0);
        Directory.Delete(cluster.DataDirectory(0), recursive: true);
        await cluster.StartAgainAsync(0);

        await state.AssertOpenedAsync(api, dump);
    }

    [Theory]
    [InlineData(PreviousRelease.First)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task SnapshotArchive_RestoredIntoANewCluster_OpensWhole(string commit)
    {
        var release = new PreviousRelease(commit);
        await using var cluster = await release.StartServersAsync(1);
        using var api = new AdminClient(cluster, 0);
        var state = new SampleState(commit);
        await state.WriteAsync(api, "archive");
        await SampleCa.RotateToIntermediateIfSupportedAsync(api, release);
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
    [Theory]
    [InlineData(PreviousRelease.Fourth)]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public async Task VaultIssuer_ConfiguredInThePreviousRelease_StillRenews(string commit)
    {
        Assert.SkipUnless(VaultProcess.IsInstalled, "vault is not installed");
        await using var vault = await VaultProcess.StartAsync();
        await using var cluster = await new PreviousRelease(commit).StartServersAsync(1);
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
