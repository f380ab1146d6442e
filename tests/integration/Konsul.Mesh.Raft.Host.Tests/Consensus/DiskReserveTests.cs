using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Tests.Disk;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Raft.Host.Tests.Consensus;

/// <summary>Three servers with a reserve, on disks of 6 MiB.</summary>
public sealed class DiskReserveTests : IAsyncLifetime
{
    private const long MiB = 1 << 20;
    private const long DiskBytes = 6 * MiB;
    private static readonly string Value = new('x', 20_000);

    private readonly TestCluster _cluster = new(3);
    private readonly FullDisk[] _disks = [.. Enumerable.Range(0, 3).Select(_ => new FullDisk { Capacity = DiskBytes })];
    private readonly KeysMachine[] _machines = new KeysMachine[3];

    private List<TestServer> Servers => _cluster.Servers;

    public async ValueTask InitializeAsync()
    {
        await StopAllAsync();
        foreach (var (i, server) in Servers.Index())
        {
            server.Files = _disks[i];
            server.Wrap = _ => _machines[i] = new KeysMachine();
            server.TuneStorage = options => options with { ReserveMarginBytes = MiB, TrailingEntries = 10_000 };
            server.Start();
        }

        await WriteAsync(DiskRoom.AllWrites, "kept=yes");
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task DisksFilledByKeys_ADeletionWorks_AndWritesReturn(bool restartsWhileFull)
    {
        var stored = await FillAsync(DiskRoom.AllWrites, "app/");
        if (restartsWhileFull)
        {
            await StopAllAsync();
            Servers.ForEach(server => server.Start());
        }

        await WriteAsync(DiskRoom.EssentialWrites, "health=passing");
        await WriteAsync(DiskRoom.Deletions, "app/");

        // A restart can free a little space by itself, so writes may be refused once more before the deletion's snapshot frees the rest.
        var storedAgain = 0;
        await Eventually.HoldsAsync("half as many keys fit again", async () =>
        {
            storedAgain += await FillAsync(DiskRoom.AllWrites, $"again/{storedAgain}/");
            return storedAgain >= stored / 2;
        });
        Assert.InRange(stored * Value.Length, MiB, DiskBytes / 2);
    }

    [Fact]
    public async Task EssentialWritesThatOnlyGrowTheState_LeaveTheRoomForADeletion()
    {
        await FillAsync(DiskRoom.AllWrites, "app/");
        Assert.NotEqual(0, await FillAsync(DiskRoom.EssentialWrites, "app/essential/"));

        await WriteAsync(DiskRoom.Deletions, "app/");

        await UntilAllHaveRoomAsync();
        await WriteAsync(DiskRoom.AllWrites, "after=yes");
        await StopAllAsync();
        Servers.ForEach(server => server.Start());
        await Eventually.HoldsAsync(
            "all have the keys", () => Task.FromResult(_machines.All(m => m.Keys.SequenceEqual(["after", "kept"]))));
    }

    [Fact]
    public async Task KeyOverwrittenForSeveralTimesTheDisk_TheLogGivesWay()
    {
        for (var written = 0; written < 3 * DiskBytes; written += Value.Length)
        {
            await Eventually.HoldsAsync("the write is taken", () => TryWriteAsync(DiskRoom.AllWrites, $"same={Value}"));
        }

        await UntilAllHaveRoomAsync();
    }

    [Fact]
    public async Task DisksFilledAndFreedFromOutside_WritesReturn()
    {
        await Task.WhenAll(Servers.Select(server => server.Log.ReadBarrierAsync().AsTask()));
        foreach (var (i, server) in Servers.Index())
        {
            _disks[i].Capacity = FullDisk.UsedIn(server.Directory);
        }

        await FillAsync(DiskRoom.AllWrites, "app/");
        await FillAsync(DiskRoom.EssentialWrites, "app/essential/");
        Array.ForEach(_disks, disk => disk.Capacity = long.MaxValue);

        await UntilAllHaveRoomAsync();
        await WriteAsync(DiskRoom.AllWrites, "after=yes");
    }

    [Fact]
    public async Task OneFullDisk_RefusesNothing_UntilTheClusterDependsOnIt()
    {
        await _cluster.LeadsAsync(Servers[0]);
        _disks[0].Capacity = _disks[1].Capacity = long.MaxValue;
        for (var i = 0; Servers[2].Log.Status.Room != DiskRoom.Deletions; i++)
        {
            Assert.True(await TryWriteAsync(DiskRoom.AllWrites, $"app/{i}={Value}"));
            await Servers[2].Log.ReadBarrierAsync();
        }

        await Servers[1].StopAsync();
        await Eventually.TrueAsync(() => !Servers[0].Log.Room.HasRoomFor(DiskRoom.AllWrites), () => "it still takes writes");
        await WriteAsync(DiskRoom.Deletions, "app/");

        await Eventually.TrueAsync(() => Servers[0].Log.Room.HasRoomFor(DiskRoom.AllWrites), () => "it still refuses writes");
        Servers[1].Start();
    }

    private async Task StopAllAsync()
    {
        foreach (var server in Servers)
        {
            await server.StopAsync();
        }
    }

    /// <summary>Writes new keys until one is refused.</summary>
    /// <returns>How many were taken.</returns>
    private async Task<int> FillAsync(DiskRoom kind, string prefix)
    {
        var count = 0;
        while (await TryWriteAsync(kind, $"{prefix}{count}={Value}"))
        {
            // No follower is left so far behind that it learns of the shortage late.
            await Task.WhenAll(Servers.Select(server => server.Log.ReadBarrierAsync().AsTask()));
            Assert.InRange(++count * Value.Length, 0, DiskBytes);
        }

        return count;
    }

    private Task WriteAsync(DiskRoom kind, string command) =>
        Eventually.HoldsAsync("the write is taken", () => TryWriteAsync(kind, command));

    private async Task<bool> TryWriteAsync(DiskRoom kind, string command)
    {
        try
        {
            Servers[0].Log.RequireRoom(kind);
        }
        catch (ProposalRefusedException e) when (e.Refusal == ProposalRefusal.DiskFull && kind != DiskRoom.Deletions)
        {
            return false;
        }

        try
        {
            await TestCluster.ProposeAsync(Servers[0], command);
            return true;
        }
        catch (TimeoutException e) when (e.Message.Contains("installed a snapshot", StringComparison.Ordinal))
        {
            // A leader that is short of space keeps no entries for a follower that lags. These commands can be repeated.
            return await TryWriteAsync(kind, command);
        }
    }

    private Task UntilAllHaveRoomAsync() => Eventually.TrueAsync(
        () => Servers.TrueForAll(server => server.Log.Status.Room == DiskRoom.AllWrites && server.Log.Room.HasRoomFor(DiskRoom.AllWrites)),
        () => string.Join(", ", Servers.Select(server => server.Log.Status)));
}
