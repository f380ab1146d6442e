using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Upgrades servers and sidecars that run on separate hosts, one process at a time.</summary>
public sealed class DeploymentUpgradeTests
{
    [Fact]
    public async Task RollingUpgrade_FromThePreviousRelease_EverythingServesAfterEachStep()
    {
        var previous = PreviousRelease.Folder;
        await using var mesh = await Deployment.CreateAsync();
        var current = mesh.Hosts.Dist;
        mesh.Hosts.Dist = previous;
        await mesh.StartServersAsync("raft");
        await mesh.StartWorkloadsAsync();
        await mesh.UntilServingAsync();

        mesh.Hosts.Dist = current;
        foreach (var unit in new[] { "s2", "s1", "s0", "api0", "api1", "web0" })
        {
            await mesh.StopAsync(unit, Signal.Terminate);
            mesh.StartAgain(unit);
            await mesh.UntilServingAsync();
        }
    }
}
