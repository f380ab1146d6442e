using System.Collections.Immutable;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>The released commits, and the programs of the newest one, which eng/release/previous-release.sh builds.</summary>
public static class PreviousRelease
{
    /// <summary>The first build of 0.1.0.</summary>
    public const string First = "64895f8";

    /// <summary>The second build of 0.1.0.</summary>
    public const string Second = "5846d51e";

    /// <summary>0.2.0.</summary>
    public const string Third = "86b630d1";

    /// <summary>0.3.0.</summary>
    public const string Fourth = "c2c15a61";

    /// <summary>0.4.0.</summary>
    public const string Fifth = "b23dd919";

    /// <summary>0.5.0.</summary>
    public const string Sixth = "d5244981";

    /// <summary>The only release whose programs run beside the current ones.</summary>
    public const string Newest = Sixth;

    /// <summary>The commits, oldest first.</summary>
    public static ImmutableArray<string> All { get; } = [First, Second, Third, Fourth, Fifth, Sixth];

    public static IReadOnlyList<string> ServerOptions { get; } =
        ["--acl-enabled", "--initial-management-token", AdminClient.ManagementToken, "--ca-publish-wait", "3s"];

    /// <summary>The newest release's server and proxy, from PREVIOUS_DIST. Skips the test if that is not set.</summary>
    public static string Folder
    {
        get
        {
            var folder = Environment.GetEnvironmentVariable("PREVIOUS_DIST") ?? "";
            Assert.SkipWhen(folder.Length == 0, $"release {Newest} is not built: it needs the full git history, or set PREVIOUS_DIST");
            return Path.GetFullPath(folder, Programs.Root);
        }
    }

    /// <summary>Starts servers of the newest release with ACLs on. A server that is restarted later runs the current build.</summary>
    public static async Task<ClusterProcesses> StartServersAsync(int size, LogEngine engine = LogEngine.Raft, params string[] options)
    {
        Assert.SkipWhen(engine != LogEngine.Raft && EtcdMember.Program is null, "etcd is not installed");
        var cluster = await ClusterProcesses.StartAsync(new ClusterPlan
        {
            Size = size,
            Engine = engine,
            ProgramFolder = Folder,
            Options = [.. ServerOptions, .. options],
        });
        cluster.ProgramFolder = Programs.Folder;
        return cluster;
    }
}
