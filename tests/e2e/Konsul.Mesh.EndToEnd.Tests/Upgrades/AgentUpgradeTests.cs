using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>An edge agent of the previous release works with a current server, and a current agent with a server of that release.</summary>
public sealed class AgentUpgradeTests
{
    [Theory]
    [InlineData("previous")]
    [InlineData("current")]
    public async Task Agent_UpgradedWhileOffline_KeepsItsNodeAndDrainsItsQueue(string server)
    {
        var programs = server == "current" ? Programs.Folder : PreviousRelease.Folder;
        await using var cluster = await ClusterProcesses.StartAsync(
            new ClusterPlan { Size = 1, ProgramFolder = programs, Options = PreviousRelease.ServerOptions });
        using var api = new AdminClient(cluster, 0);
        using var cache = new TemporaryFolder();
        var dump = await SampleAgent.WriteAsync(cluster, cache.Path);

        var port = FreePorts.Next();
        await using var process = SampleAgent.Start(Programs.Folder, cache.Path, cluster.GrpcAddress(0), port);
        using var agent = await SampleAgent.ConnectAsync(port, process.ThrowIfEnded);
        await SampleAgent.AssertOpenedAsync(agent, dump);
        await cluster.StartAgainAsync(0);

        await Eventually.HoldsAsync("the server has the offline changes", async () =>
            await api.GetAsync("/v1/kv/edge/?keys") == """["edge/cached","edge/queued"]"""
            && await api.GetAsync("/v1/catalog/service/offline") != "[]");
        Assert.Equal("offline", await api.GetAsync("/v1/kv/edge/queued?raw"));
    }
}
