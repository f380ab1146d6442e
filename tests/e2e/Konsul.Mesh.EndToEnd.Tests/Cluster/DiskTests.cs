using System.Net;
using Konsul.Mesh.Raft;
using Konsul.Mesh.Raft.Host.Storage;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.EndToEnd.Tests.Cluster;

/// <summary>Disks that are full, that fail, and that hold what this server must not touch.</summary>
[Collection(nameof(SharedClusters))]
public sealed class DiskTests(SharedClusters shared) : IAsyncDisposable
{
    private const int ExitCodeOfAnOwnFailure = 70;

    /// <summary>Room for a segment of the log and the reserve, not for two segments.</summary>
    private const int DiskMegabytes = 140;
    private static readonly string Large = new('x', 500_000);

    public ValueTask DisposeAsync() => shared.HealAsync();

    [Fact]
    public async Task DiskFull_WritesFailWithTheCause_ReadsContinue_AndWritesWorkWhenThereIsSpace()
    {
        var (disk, obstacle) = await SmallDisk.MountAsync(DiskMegabytes);
        Assert.SkipWhen(disk is null, obstacle ?? "");
        await using var owned = disk;
        await using var cluster = await ClusterProcesses.StartAsync(new ClusterPlan { Size = 1, DataDirectory = _ => Path.Combine(disk!.Path, "data") });
        using var api = new Api(cluster, 0);
        await api.EventuallyPutsAsync("kept", "yes");
        disk!.Fill();

        List<string> acknowledged = [];
        (HttpStatusCode Status, string Text) answer;
        do
        {
            Assert.True(acknowledged.Count < 1000, "The disk never was full.");
            var key = $"large-{acknowledged.Count}";
            answer = await api.PutAsync("/v1/kv/" + key, Large);
            acknowledged.Add(key);
        }
        while (answer == (HttpStatusCode.OK, "true"));
        acknowledged.RemoveAt(acknowledged.Count - 1);

        Assert.Equal(HttpStatusCode.InternalServerError, answer.Status);
        Assert.Contains("disk that holds the Raft log is full", answer.Text, StringComparison.Ordinal);
        await api.AssertHoldsAsync("kept", "yes", "?consistent&raw");
        await api.AssertHoldsAsync("kept", "yes");
        Assert.False(cluster.Process(0).HasExited);

        disk.Free();
        await api.EventuallyPutsAsync("small", "y");
        await cluster.KillAsync(0);
        await cluster.StartAgainAsync(0);
        await api.AssertHoldsAsync("small", "y");
        foreach (var key in acknowledged)
        {
            await api.AssertHoldsAsync(key, Large);
        }
    }

    [Fact]
    public async Task AllDisksFull_KeysCanBeDeleted_AndWritesWorkAgainWithoutARestart()
    {
        var (first, obstacle) = await SmallDisk.MountAsync(DiskMegabytes);
        Assert.SkipWhen(first is null, obstacle ?? "");
        await using var owned = first;
        await using var second = (await SmallDisk.MountAsync(DiskMegabytes)).Disk;
        await using var third = (await SmallDisk.MountAsync(DiskMegabytes)).Disk;
        SmallDisk[] disks = [first!, second!, third!];
        await using var cluster = await ClusterProcesses.StartAsync(
            new ClusterPlan { Size = 3, DataDirectory = server => Path.Combine(disks[server].Path, "data") });
        using var api = new Api(cluster, 0);
        await api.EventuallyPutsAsync("kept", "yes");
        Array.ForEach(disks, disk => disk.Fill());

        var stored = 0;
        while (await api.PutAsync($"/v1/kv/large/{stored}", Large) is { Status: HttpStatusCode.OK })
        {
            Assert.True(++stored < 1000, "The disks never were full.");
        }

        var registered = await api.PutAsync("/v1/catalog/register", """{"Node":"replacement","Address":"127.0.0.1"}""");
        var deleted = await api.PutAsync("/v1/txn", """[{"KV":{"Verb":"delete-tree","Key":"large/"}}]""");
        var purged = await api.SendAsync(HttpMethod.Post, "/v1/kv/large/?purge&recurse");

        Assert.All([registered.Status, deleted.Status, purged.Status], status => Assert.Equal(HttpStatusCode.OK, status));
        for (var i = 0; i < stored / 2; i++)
        {
            await api.EventuallyPutsAsync($"again/{i}", Large);
        }

        await api.AssertHoldsAsync("kept", "yes");
    }

    [Theory]
    [InlineData("fdatasync")]
    [InlineData("pwrite64")]
    public async Task DiskOfTheLeaderFailsOnce_ItStopsByName_AndNoAcknowledgedWriteIsLost(string call)
    {
        var cluster = await shared.OnAsync();
        await using var load = new FaultLoad(cluster, "disk-fails-" + call);

        await load.RunAsync(async () =>
        {
            var leader = await cluster.LeaderAsync();
            var process = cluster.Process(leader);
            await load.FaultAsync($"{call} of the leader fails", [leader], async () =>
            {
                var (tracer, obstacle) = await SyscallFault.InjectAsync(process, call, "EIO");
                Assert.SkipWhen(tracer is null, obstacle ?? "");
                await using var owned = tracer;
                Assert.Equal(ExitCodeOfAnOwnFailure, await process.WaitForExitAsync(Api.WaitTimeout));
            });
            Assert.Contains("Input/output error", process.Output, StringComparison.Ordinal);
            Assert.Contains("The replicated log failed; shutting down", process.Output, StringComparison.Ordinal);
            await cluster.StartAgainAsync(leader);
        });

        await load.AssertConsistentAsync();
    }

    [Theory]
    [InlineData(1, 200, "unsupported command (kind 200")]
    [InlineData(9, 1, "has an unsupported format")]
    public async Task DataOfANewerProgram_TheServerStopsByNameAndChangesNothing(byte headerVersion, byte kind, string reason)
    {
        await using var cluster = await ClusterProcesses.StartAsync(new ClusterPlan { Size = 1 });
        await cluster.KillAsync(0);
        var log = Path.Combine(cluster.DataDirectory(0), "raft");
        var entry = new byte[20];
        (entry[0], entry[17], entry[18], entry[19]) = (headerVersion, (byte)'K', kind, 1);
        ulong index;
        using (var storage = RaftStorage.Open(new RaftStorageOptions { Directory = log }, TimeProvider.System, NullLogger.Instance))
        {
            index = storage.LastIndex + 1;
            storage.Append([new Entry(storage.HardState.Term, index, EntryType.Normal, entry)], storage.HardState with { Commit = index });
        }

        for (var i = 0; i < 2; i++)
        {
            await cluster.LaunchAgainAsync(0);
            Assert.NotEqual(0, await cluster.Process(0).WaitForExitAsync(Api.WaitTimeout));
            Assert.Contains(reason, cluster.Process(0).Output, StringComparison.Ordinal);
            Assert.Contains("a newer version wrote it", cluster.Process(0).Output, StringComparison.Ordinal);
        }

        using var after = RaftStorage.Open(new RaftStorageOptions { Directory = log }, TimeProvider.System, NullLogger.Instance);
        Assert.InRange(after.LastIndex, index, ulong.MaxValue);
    }
}
