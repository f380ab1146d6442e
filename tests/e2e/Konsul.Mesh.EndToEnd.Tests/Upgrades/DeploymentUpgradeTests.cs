using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Upgrades servers and sidecars that run on separate hosts, one process at a time.</summary>
public sealed class DeploymentUpgradeTests
{
    /// <summary>In the documented orders: a 64895f8 proxy does not survive failing over to a 64895f8 server.</summary>
    [Theory]
    [InlineData(PreviousRelease.First, "raft", "s2 s1 s0 api0 api1")]
    [InlineData(PreviousRelease.First, "raft", "api0 api1 s2 s1 s0")]
    [InlineData(PreviousRelease.First, "etcd", "s2 s1 s0 api0 api1")]
    [InlineData(PreviousRelease.Second, "raft", "s2 s1 s0 api0 api1")]
    [InlineData(PreviousRelease.Third, "raft", "s2 s1 s0 api0 api1")]
    [InlineData(PreviousRelease.Fourth, "raft", "s2 s1 s0 api0 api1")]
    [InlineData(PreviousRelease.Fifth, "raft", "s2 s1 s0 api0 api1")]
    [InlineData(PreviousRelease.Sixth, "raft", "s2 s1 s0 api0 api1")]
    public async Task RollingUpgrade_FromThePreviousRelease_EverythingServesAfterEachStep(string commit, string engine, string order)
    {
        var release = new PreviousRelease(commit);
        var previous = release.Folder;
        await using var mesh = await Deployment.CreateAsync();
        (var current, mesh.Hosts.Dist) = (mesh.Hosts.Dist, previous);
        await mesh.StartServersAsync(engine, useNames: false);
        foreach (var server in release.IsFirst && engine == "etcd" ? Deployment.Servers : [])
        {
            await Deployment.UntilAsync($"{server} has no liveness check", () =>
                mesh.CallAsync(server, HttpMethod.Put, "/v1/catalog/deregister", PreviousRelease.LivenessCheckOf(server)));
        }

        await mesh.StartWorkloadsAsync(useNames: false);
        await mesh.UntilServingAsync(onOwnNodes: !release.IsFirst);

        mesh.Hosts.Dist = current;
        foreach (var unit in order.Split(' ').Append("web0"))
        {
            await mesh.StopAsync(unit, Signal.Terminate);
            mesh.StartAgain(unit);
            await mesh.UntilServingAsync(onOwnNodes: !release.IsFirst || unit == "web0");
        }
    }
}
