using System.Net;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Snapshots;

public sealed class BackupScheduleTests
{
    [Fact]
    public async Task Schedule_KeepsItsNewestAndOtherFiles_AndTheNewestRestores()
    {
        using var folder = new TemporaryFolder();
        string[] foreign = [folder.File("dc1-node-1-by-hand.snap"), folder.File("dc1-node-2-20200101T000000Z.snap")];
        string[] old = [folder.File("dc1-node-1-20200101T000000Z.snap"), folder.File("dc1-node-1-20200102T000000Z.snap")];
        Array.ForEach([.. foreign, .. old], path => File.WriteAllText(path, ""));
        var backup = new BackupSettings { Directory = folder.Path, Interval = TimeSpan.FromSeconds(1), Retain = 2 };
        await using var server = await TestServer.StartAsync(change: s => s with { Backup = backup });
        await server.MustPutAsync("/v1/kv/saved", "1");
        var (before, newest) = (Own(), Array.Empty<byte>());

        await Eventually.HoldsAsync("two newer ones are all that is left", async () =>
        {
            var now = Own();
            newest = await File.ReadAllBytesAsync(now[^1]);
            return now.Length == 2 && !now.Intersect(before).Any();
        });

        Assert.All(foreign, path => Assert.True(File.Exists(path)));
        await server.SendAsync("DELETE", "/v1/kv/saved");
        using var restored = await server.Client.PutAsync("/v1/snapshot", new ByteArrayContent(newest));
        Assert.Equal(HttpStatusCode.OK, restored.StatusCode);
        Assert.Equal("1", (await server.GetAsync("/v1/kv/saved?raw")).Text);

        string[] Own() => [.. Directory.GetFiles(folder.Path, "*.snap").Except(foreign).Order(StringComparer.Ordinal)];
    }
}
