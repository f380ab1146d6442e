using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>A released commit, whose programs eng/release/previous-release.sh builds.</summary>
public sealed record PreviousRelease(string Commit)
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

    /// <summary>The commits, oldest first.</summary>
    public static ImmutableArray<string> All { get; } = [First, Second, Third, Fourth, Fifth, Sixth];

    public static IReadOnlyList<string> ServerOptions { get; } =
        ["--acl-enabled", "--initial-management-token", AdminClient.ManagementToken, "--ca-publish-wait", "3s"];

    /// <summary>The first release lacks service namespaces, secrets, AppRole, RSA and imported CAs, and the node agent.</summary>
    public bool IsFirst => Commit == First;

    /// <summary>From PREVIOUS_DIST, a colon-separated list of COMMIT=FOLDER. Skips the test if the commit is not listed.</summary>
    public string Folder
    {
        get
        {
            var entries = (Environment.GetEnvironmentVariable("PREVIOUS_DIST") ?? "")
                .Split(':', StringSplitOptions.RemoveEmptyEntries).Select(entry => entry.Split('=', 2)).ToArray();
            Assert.True(entries.All(entry => entry.Length == 2), "PREVIOUS_DIST must be COMMIT=FOLDER[:COMMIT=FOLDER]");
            var folder = entries.FirstOrDefault(entry => entry[0] == Commit)?[1];
            Assert.SkipWhen(folder is null, $"release {Commit} is not built: it needs the full git history, or set PREVIOUS_DIST");
            return Path.GetFullPath(folder, Programs.Root);
        }
    }

    /// <summary>Whether this release is the given one or a later one.</summary>
    public bool IsAtLeast(string commit) => All.IndexOf(Commit) >= All.IndexOf(commit);

    /// <summary>
    /// The body for <c>/v1/catalog/deregister</c> that removes a server's liveness check until its next start. On etcd, a 64895f8 server
    /// that leads for 30 s turns its own check critical, and with it the instances on its node. It leaves a missing check alone.
    /// </summary>
    public static JsonObject LivenessCheckOf(string node) => new() { ["Node"] = node, ["CheckID"] = "serfHealth" };

    /// <summary>Starts servers of this release with ACLs on. A server that is restarted later runs the current build.</summary>
    public async Task<ClusterProcesses> StartServersAsync(int size, LogEngine engine = LogEngine.Raft, params string[] options)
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
