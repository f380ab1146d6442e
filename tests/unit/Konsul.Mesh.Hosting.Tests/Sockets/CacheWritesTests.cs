using System.Collections.Concurrent;
using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Hosting.Tests.Sockets;

public sealed class CacheWritesTests
{
    [Fact]
    public async Task Run_WhileAWriteHangs_ReturnsAndKeepsOnlyTheNewestVersion()
    {
        using var thawed = new ManualResetEventSlim();
        var written = new ConcurrentQueue<string>();
        var writes = new CacheWrites();
        writes.Run(() =>
        {
            written.Enqueue("hanging");
            thawed.Wait();
        });
        await Eventually.TrueAsync(() => !written.IsEmpty, () => "the first write has not begun");

        writes.Run(() => written.Enqueue("superseded"));
        writes.Run(() => written.Enqueue("newest"));
        thawed.Set();

        await Eventually.TrueAsync(() => written.Count > 1, () => "nothing more was written");
        Assert.Equal(["hanging", "newest"], written);
    }
}
