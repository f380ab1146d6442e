using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Edge;
using Konsul.Mesh.Proxy.NodeAgent.Local;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests.NodeAgent;

public sealed class AgentStorageTests : IDisposable
{
    private static readonly Register Web = new()
    {
        Node = new Node { Name = "n", Address = "10.0.0.1" },
        Services = [new ServiceInstance { Node = "n", Id = "web", Name = "web" }],
    };

    private readonly TemporaryFolder _folder = new();
    private readonly AgentMetrics _metrics = new(new MetricRegistry(TimeProvider.System));

    private readonly ServerPool _pool = new(
        [], new ServerTrust(null, null, TimeProvider.System, NullLogger.Instance), null, TimeProvider.System, NullLogger.Instance);

    private ServerClient Servers => new(_pool, "n", TimeProvider.System);

    public void Dispose()
    {
        _pool.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void Queue_Reopened_KeepsOrder_AndRebasesLaterWritesToAKey()
    {
        var queue = OpenQueue();
        queue.Add(Write("a", expected: 5));
        queue.Add(Write("b", expected: 6));
        queue.Add(Write("a", expected: 99));
        queue.Add(Write("b", expected: 99));

        queue.Complete(20);
        queue.Reject("changed");

        var reopened = OpenQueue();
        Assert.Equal([("a", 20UL), ("b", 6UL)], reopened.ReadPending(_ => true).Select(write => (write.Key, write.Expected!.Value)));
        var conflict = reopened.ReadConflict(Assert.Single(reopened.Conflicts))!;
        Assert.Equal(("b", "changed", null), (conflict.Key, conflict.Conflict, conflict.Token));
    }

    [Fact]
    public void Queue_FullByBytes_Refuses_UntilConflictsAreCleared()
    {
        var queue = OpenQueue();
        queue.Add(Write("a", bytes: 6000));
        queue.Reject("changed");

        Assert.Equal(507, Assert.Throws<ApiException>(() => queue.Add(Write("b", bytes: 6000))).Status);
        queue.Clear(_ => true);
        queue.Add(Write("b", bytes: 6000));
        Assert.Equal("b", Assert.Single(OpenQueue().Pending).Key);
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("{\"Version\":1")]
    [InlineData("{\"Version\":1}")]
    public void DamagedFile_StopsTheStart_AndIsKept(string content)
    {
        OpenQueue().Add(Write("a"));
        var file = Directory.GetFiles(_folder.File("queue")).Single();
        File.WriteAllText(file, content);
        File.WriteAllText(_folder.File("node.json"), content);

        Assert.Contains(file, Assert.Throws<StartupException>(OpenQueue).Message, StringComparison.Ordinal);
        Assert.Equal(ExitCode.BadFile, Assert.Throws<StartupException>(() => new LocalCatalog(_folder.Path, "n")).ExitCode);
        Assert.Equal(content, File.ReadAllText(file));
    }

    [Fact]
    public void Catalog_ReopenedUnderAnotherName_KeepsServicesAndTokens()
    {
        new LocalCatalog(_folder.Path, "n").Apply(Web, _ => "secret");

        var reopened = new LocalCatalog(_folder.Path, "renamed");

        Assert.Equal(("web", "secret"), (reopened.Catalog.InstancesOn("renamed").Single().Id, reopened.TokenOf("web")));
    }

    [Fact]
    public void Catalog_CannotSave_ChangesNothing()
    {
        var catalog = new LocalCatalog(_folder.File("missing"), "n");

        Assert.Equal(500, Assert.Throws<ApiException>(() => catalog.Apply(Web)).Status);
        Assert.Equal(0, catalog.Catalog.InstanceCount);
    }

    [Theory]
    [InlineData(3, 100_000, "/3 /4 /5")]
    [InlineData(10, 15_000, "/4 /5")]
    public void Cache_OverABound_DropsTheLeastRecentlyUsed(int capacity, long maxBytes, string kept)
    {
        var cache = OpenCache(capacity, maxBytes);

        cache.Restore(Enumerable.Range(1, 5).Select(i => new SavedEntry("", $"/{i}", Response(new byte[1000]), default, false)));

        Assert.Equal(kept, string.Join(' ', cache.Snapshot(_ => true).Select(entry => entry.Target)));
        cache.DropUnwatched();
        Assert.Empty(cache.Snapshot(_ => true));
    }

    [Theory]
    [InlineData(2, 8)]
    [InlineData(20, 6)]
    public void Cache_FloodedWithLookups_KeepsTheTokensPermissions_WithinHalfOfIt(int tokens, int keptLookups)
    {
        var cache = OpenCache(capacity: 10, maxBytes: 100_000);
        var response = Response([]);

        cache.Restore(Enumerable.Range(0, tokens).Select(i => new SavedEntry($"{i}", AgentProtocol.TokenPath, response, default, false)));
        for (var i = 0; i < 50; i++)
            cache.Restore([new SavedEntry("", $"/{i}", response, default, false)]);

        var lookups = cache.Snapshot(entry => entry.Target != AgentProtocol.TokenPath);
        Assert.Equal(keptLookups, lookups.Count);
        Assert.Equal(10, cache.Snapshot(_ => true).Count);
    }

    [Fact]
    public void CacheFile_KeepsBodiesOfEverySize()
    {
        int[] sizes = [0, 1, 16_384, 16_385, 100_000];
        var (cache, reopened, random) = (OpenCache(10, 1_000_000), OpenCache(10, 1_000_000), new Random(85));
        var bodies = Array.ConvertAll(sizes, size => random.GetItems<byte>([0, 1, 255], size));
        cache.Restore([new SavedEntry("", "/dropped", Response([]), default, false)]);
        cache.DropUnwatched();
        cache.Restore(bodies.Select(body => new SavedEntry("", $"/{body.Length}", Response(body), default, false)));

        Assert.True(new CacheFile(_folder.Path, cache, Servers, TimeProvider.System, NullLogger.Instance).Save());
        new CacheFile(_folder.Path, reopened, Servers, TimeProvider.System, NullLogger.Instance).Load();

        Assert.Equal(bodies, reopened.Snapshot(_ => true).Select(entry => entry.Response.Body.ToArray()));
    }

    private static BufferedResponse Response(byte[] body) => new(200, ResponseBody.Of(body), 1, []);

    private WatchCache OpenCache(int capacity, long maxBytes) =>
        new(Servers, capacity, maxBytes, _metrics, TimeProvider.System, CancellationToken.None);

    private static QueuedWrite Write(string key, ulong expected = 0, int bytes = 1) =>
        new(QueuedWrite.Format, 0, key, new byte[bytes], 0, default, "token", expected, 0, default);

    private WriteQueue OpenQueue() => new(_folder.Path, capacity: 10, maxBytes: 10_000, _metrics);
}
