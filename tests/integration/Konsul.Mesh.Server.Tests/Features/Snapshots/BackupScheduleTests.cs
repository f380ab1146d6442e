using System.Net;
using System.Text;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Tests.Features.Snapshots;

public sealed class BackupScheduleTests : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);

    private readonly TemporaryFolder _backups = new();
    private readonly TemporaryFolder _disks = new();
    private readonly ManualTimeProvider _time = new();
    private readonly SteppedTimeProvider _clock;

    public BackupScheduleTests() => _clock = new SteppedTimeProvider(_time);

    public void Dispose()
    {
        _backups.Dispose();
        _disks.Dispose();
    }

    [Fact]
    public async Task Schedule_AcrossARestart_KeepsItsNewestAndOtherFiles_AndTheNewestRestores()
    {
        string[] foreign = [_backups.File("dc1-node-1-by-hand.snap"), _backups.File("dc1-node-2-20200101T000000Z.snap")];
        Array.ForEach(foreign, path => File.WriteAllText(path, ""));
        await using (await StartAsync("data"))
            await NextAsync(foreign);
        await using var server = await StartAsync("data");
        await server.MustPutAsync("/v1/kv/saved", "1");

        string[] newest = [await NextAsync(), await NextAsync()];

        await UntilLeftAsync([.. foreign, .. newest]);
        await server.SendAsync("DELETE", "/v1/kv/saved");
        await RestoreAsync(server, newest[1]);
        Assert.Equal("1", (await server.GetAsync("/v1/kv/saved?raw")).Text);
    }

    [Fact]
    public async Task Retention_AfterALostDiskOrARestore_KeepsTheOtherClustersSnapshots()
    {
        string[] good;
        await using (await StartAsync("lost"))
            good = [await NextAsync([]), await NextAsync()];

        await using var server = await StartAsync("empty");
        await NextAsync();
        string[] empty = [await NextAsync(), await NextAsync()];
        await UntilLeftAsync([.. good, .. empty]);

        await RestoreAsync(server, good[1]);
        await NextAsync();
        await UntilLeftAsync([.. good, .. empty, await NextAsync(), await NextAsync()]);
    }

    [Fact]
    public async Task Retention_SnapshotFromTheFuture_DoesNotDisplaceNewerOnes()
    {
        await using var server = await StartAsync("data");
        await NextAsync([]);
        _clock.Offset = TimeSpan.FromDays(365);
        await NextAsync();

        _clock.Offset = TimeSpan.Zero;

        await UntilLeftAsync([await NextAsync(), await NextAsync()]);
    }

    [Fact]
    public async Task Warning_AfterASecondEmptyStart_ListsTheNewestSnapshotOfEachCluster()
    {
        string older, good, empty;
        await using (await StartAsync("lost"))
            (older, good) = (await NextAsync([]), await NextAsync());
        await using (await StartAsync("empty"))
            empty = await NextAsync();
        File.WriteAllText(_backups.File("dc1-node-1-19990101T000000Z.snap"), "damaged");
        using var output = new MemoryStream();
        using var metrics = new MetricRegistry(_time);
        using (var logging = new LoggingSetup(output, LogFormat.Text, LogLevel.Warning, TimeProvider.System, metrics))
        {
            await using (await StartAsync("empty-again", logging))
                await NextAsync();
        }

        var log = Encoding.UTF8.GetString(output.ToArray());
        Assert.All([good, empty], path => Assert.Contains($"{path} ({new FileInfo(path).Length} bytes", log, StringComparison.Ordinal));
        Assert.DoesNotContain(older, log, StringComparison.Ordinal);
    }

    private static async Task RestoreAsync(TestServer server, string path)
    {
        using var restored = await server.Client.PutAsync("/v1/snapshot", new ByteArrayContent(await File.ReadAllBytesAsync(path)));
        Assert.Equal(HttpStatusCode.OK, restored.StatusCode);
    }

    private Task<TestServer> StartAsync(string disk, LoggingSetup? log = null) => TestServer.StartAsync(
        _clock, _disks.File(disk),
        s => s with
        {
            KekFile = _disks.File("kek"),
            Backup = new BackupSettings { Directory = _backups.Path, Interval = Interval, Retain = 2 },
        },
        around: parts => parts with { Logging = log ?? parts.Logging });

    private string[] Files() => Directory.GetFiles(_backups.Path, "dc1-*.snap");

    private Task<string> NextAsync()
    {
        var before = Files();
        _time.Jump(Interval);
        return NextAsync(before);
    }

    private async Task<string> NextAsync(string[] before)
    {
        await _time.AdvanceUntilAsync("a snapshot is saved", TimeSpan.FromSeconds(1), () => Files().Except(before).Any());
        return Files().Except(before).Single();
    }

    private Task UntilLeftAsync(string[] expected) =>
        Eventually.TrueAsync(() => Files().ToHashSet().SetEquals(expected), () => string.Join(' ', Files()));
}
