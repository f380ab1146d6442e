using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>The programs of the last release, which eng/previous-release.sh builds.</summary>
internal static class PreviousRelease
{
    /// <summary>The folder named by PREVIOUS_DIST. Skips the test if the variable is not set.</summary>
    public static string Folder
    {
        get
        {
            var folder = Environment.GetEnvironmentVariable("PREVIOUS_DIST");
            Assert.SkipWhen(
                string.IsNullOrEmpty(folder), "the previous release is not built: it needs the full git history, or set PREVIOUS_DIST");
            return Path.GetFullPath(folder, Programs.Root);
        }
    }

    /// <summary>
    /// The body for <c>/v1/catalog/deregister</c> that removes a server's liveness check until its next start. On etcd, a 0.1.0 server
    /// that leads for 30 s turns its own check critical, and with it the instances on its node. It leaves a missing check alone.
    /// </summary>
    public static JsonObject LivenessCheckOf(string node) => new() { ["Node"] = node, ["CheckID"] = "serfHealth" };

    /// <summary>Starts servers of the previous release with ACLs on. A server that is restarted later runs the current build.</summary>
    public static async Task<ClusterProcesses> StartServersAsync(int size, LogEngine engine = LogEngine.Raft)
    {
        Assert.SkipWhen(engine != LogEngine.Raft && EtcdMember.Program is null, "etcd is not installed");
        var cluster = await ClusterProcesses.StartAsync(new ClusterPlan
        {
            Size = size,
            Engine = engine,
            ProgramFolder = Folder,
            Options = ["--acl-enabled", "--initial-management-token", AdminClient.ManagementToken, "--ca-publish-wait", "3s"],
        });
        cluster.ProgramFolder = Programs.Folder;
        return cluster;
    }
}
