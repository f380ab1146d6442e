using System.Net;
using System.Text.Json;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Snapshots;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Snapshots;
using Konsul.Mesh.Server.Tests.Features.Keys;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Snapshots;

public sealed class SafeRestoreTests
{
    private static readonly string CopyRoute = SnapshotRoutes.Download.Prefix;

    [Fact]
    public async Task Restore_IsUndoneThroughAnotherServer()
    {
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        var (snapshot, value) = (await cluster[0].SnapshotAsync(), new Random(1).GetHexString(500_000));
        await cluster[0].MustPutAsync("/v1/kv/later", value);
        await cluster[0].MustPutAsync("/v1/kv/too", value);

        using var response = await cluster[1].Client.PutAsync("/v1/snapshot", new ByteArrayContent(snapshot));

        Assert.Equal(HttpStatusCode.NotFound, (await cluster[2].GetAsync("/v1/kv/later")).Status);
        var copy = Assert.Single((await ListAsync(cluster[2])).Copies);
        Assert.Equal([copy.Name], response.Headers.GetValues(SnapshotHeaders.CopyName));
        Assert.Equal(["node-1"], response.Headers.GetValues(SnapshotHeaders.CopyServer));
        Assert.Equal(await File.ReadAllBytesAsync(copy.Path), (await cluster[2].GetAsync(CopyRoute + copy.Name)).Body);
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(copy.Path) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));

        var undone = await cluster[2].SendAsync("POST", CopyRoute + copy.Name);

        Assert.Equal("node-2", undone.Json.GetProperty("Server").GetString());
        Assert.Equal(value, (await cluster[0].GetAsync("/v1/kv/later?raw")).Text);
        (await cluster[1].GetAsync(CopyRoute + "..%2Fdata.kek")).AssertRefused(404, "No server has a copy");
        await cluster.StopAsync(1);
        Assert.Equal(["node-1"], (await ListAsync(cluster[0])).SilentServers);
        (await cluster[0].GetAsync(CopyRoute + copy.Name)).AssertRefused(503, "node-1");
    }

    [Fact]
    public async Task Restore_ManyTriesAtOnce_KeepTheCopyFromBeforeTheFirst()
    {
        await using var server = await TestServer.StartAsync();
        var snapshot = await server.SnapshotAsync();
        await server.MustPutAsync("/v1/kv/later", "x");

        var tries = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => server.RestoreAsync(snapshot)));

        Assert.All(tries, result => Assert.Equal(HttpStatusCode.OK, result.Status));
        var copies = (await ListAsync(server)).Copies;
        Assert.Equal([true, false, false], copies.Select(copy => copy.FirstTry));
        await server.SendAsync("POST", CopyRoute + copies[0].Name);
        Assert.Equal("x", (await server.GetAsync("/v1/kv/later?raw")).Text);
    }

    [Fact]
    public async Task Restore_AfterEarlierDays_KeepsThreeFirstTries_AndTheFilesOfOtherServers()
    {
        await using var server = await TestServer.StartAsync();
        var names = Enumerable.Range(1, 3).Select(day => $"node-1-{day}-2020010{day}T000000Z-first.snap")
            .Concat(["node-1-4-20200104T000000Z.snap.partial", "node-1-2-1-20200101T000000Z-first.snap"]);
        var files = names.Select(name => Path.Combine(server.DataDirectory, $"before-restore-dc1-{name}")).ToList();
        files.ForEach(path => File.WriteAllText(path, ""));

        await server.RestoreAsync(await server.SnapshotAsync());

        Assert.Equal([false, true, true, false, true], files.Select(File.Exists));
    }

    [Fact]
    public async Task Restore_CopyCannotBeSaved_ChangesNothing()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("file"), "");
        await using var server = await TestServer.StartAsync(
            change: settings => settings with { Backup = new BackupSettings { Directory = folder.File("file") } });
        var snapshot = await server.SnapshotAsync();
        await server.MustPutAsync("/v1/kv/later", "x");

        var (status, text) = await server.RestoreAsync(snapshot);

        Assert.Equal(HttpStatusCode.InternalServerError, status);
        Assert.StartsWith("Nothing was restored, because node-1 cannot first save", text, StringComparison.Ordinal);
        Assert.Equal("x", (await server.GetAsync("/v1/kv/later?raw")).Text);
    }

    [Fact]
    public async Task Restore_WakesWatchersOfKeysThatReturnOrChange()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/kv/deleted", "old");
        await server.MustPutAsync("/v1/kv/changed", "old");
        var snapshot = await server.SnapshotAsync();
        await server.SendAsync("DELETE", "/v1/kv/deleted");
        await server.MustPutAsync("/v1/kv/changed", "new");
        var index = server.Server.State.Kv.Index;
        string[] keys = ["deleted", "changed"];
        var watches = Array.ConvertAll(keys, key => server.GetAsync($"/v1/kv/{key}?raw&index={index}"));
        await server.UntilWaitingAsync(2);

        await server.RestoreAsync(snapshot);

        Assert.All(await Task.WhenAll(watches), reply => Assert.Equal("old", reply.Text));
    }

    [Fact]
    public async Task Restore_WakesTheWatcherOfAConfigEntry()
    {
        const string Entry = "/v1/config/service-defaults/api";
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/config", """{"Kind":"service-defaults","Name":"api","Protocol":"http"}""");
        var snapshot = await server.SnapshotAsync();
        await server.MustPutAsync("/v1/config", """{"Kind":"service-defaults","Name":"api","Protocol":"grpc"}""");
        var watch = server.GetAsync($"{Entry}?index={(await server.GetAsync(Entry)).Index}");
        await server.UntilWaitingAsync(1);

        await server.RestoreAsync(snapshot);

        Assert.Equal("http", (await watch).Json.GetProperty("Protocol").GetString());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Restore_KeepsAnAgentsNode_UnlessAServerLacksTheFeature(bool isMixed)
    {
        await using var server = await TestServer.StartAsync();
        var snapshot = await server.SnapshotAsync();
        var node = new Node { Name = "agent", Address = "127.0.0.1" };
        await ProposeAsync(server, new Register { Node = node with { Meta = node.Meta.Add(AgentNodes.MetaKey, "node") } });
        var previous = new ServerMember { Id = "b", Name = "b", RaftAddress = "127.0.0.1:1", Version = "0.5.0" };
        if (isMixed)
            await ProposeAsync(server, new RegisterServer { Server = previous });

        using var response = await server.Client.PutAsync("/v1/snapshot", new ByteArrayContent(snapshot));

        Assert.True(response.Headers.Contains(SnapshotHeaders.CopyName));
        Assert.Equal(isMixed, response.Headers.Contains("X-Konsul-Warning"));
        Assert.Equal(isMixed, server.Server.State.Catalog.Node("agent") is null);
    }

    [Fact]
    public async Task Pieces_OfAServerThatDied_AreInNoSnapshot_AndAreDropped()
    {
        var time = new ManualTimeProvider();
        await using var server = await TestServer.StartAsync(time);
        var piece = new byte[200_000];
        new Random(1).NextBytes(piece);
        await ProposeAsync(server, new StagePiece { Upload = "dead", Number = 0, Bytes = piece });

        Assert.InRange((await server.SnapshotAsync()).Length, 1, piece.Length / 2);
        Assert.NotNull(server.Server.State.Cluster.Staged);
        await TestServer.WhileTimePassesAsync(time, AbandonedUploads.MaxPause, UntilDroppedAsync(server));
    }

    private static async Task<bool> UntilDroppedAsync(TestServer server)
    {
        await Eventually.TrueAsync(() => server.Server.State.Cluster.Staged is null, () => "the pieces are still staged");
        return true;
    }

    private static async Task ProposeAsync(TestServer server, Command command) =>
        await server.Server.Log.ProposeAsync(CommandCodec.Encode(command), default);

    private static async Task<RestoreCopyList> ListAsync(TestServer server) =>
        JsonSerializer.Deserialize((await server.GetAsync(SnapshotRoutes.List.Path)).Body, MeshJson.Default.RestoreCopyList)!;
}
