using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

public sealed class DirectoryStoreTests
{
    /// <summary>A mesh gateway may relay all of a datacenter's connections to one server, and they stay open.</summary>
    [Fact]
    public async Task Secondary_ThatGreetsOnlyAFollower_IsReachedByEveryServer_AlsoAfterItMoves()
    {
        // With a WAN address but no gateways, the primary announces no address, so the secondary dials only its seed.
        await using var primary = new ThreeServers();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => primary.StartAsync(i, s => s with { Wan = new HostPort("127.0.0.1", 0) })));
        var follower = primary[(await primary.LeaderAsync() + 1) % 3];
        using var folder = new TemporaryFolder();

        foreach (var port in (int[])[FreePorts.Next(), FreePorts.Next()])
        {
            await using var secondary = await TestServer.StartAsync(directory: folder.File("dc2"), change: s => s with
            {
                Datacenter = "dc2",
                PrimaryDatacenter = "dc1",
                Grpc = new("127.0.0.1", port),
                RetryJoinWan = [new("127.0.0.1", follower.Server.GrpcPort)],
            });

            foreach (var server in primary.Running)
                await server.UntilAsync("/v1/catalog/nodes?dc=dc2", reply => reply.Text.Contains("\"dc2\"", StringComparison.Ordinal));
        }
    }
}
