using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>The directory of an edge agent that was killed while its last changes were only in <c>node.journal</c>.</summary>
public static class SampleJournal
{
    public const string Registered = "journaled";
    public const string Deregistered = "offline";

    /// <returns>The dump of the agent's services before the kill.</returns>
    public static async Task<HashSet<string>> WriteAsync(ClusterProcesses cluster, string cache)
    {
        await SampleAgent.WriteAsync(cluster, cache);
        var port = FreePorts.Next();
        await using var process = SampleAgent.Start(PreviousRelease.Folder, cache, cluster.GrpcAddress(0), port);
        using var agent = await SampleAgent.ConnectAsync(port, process.ThrowIfEnded);

        // A process appends only to a journal whose snapshot it has written itself.
        await agent.PutAsync("/v1/agent/service/register", """{"Name": "saved", "Port": 82}""");
        await Eventually.TrueAsync(() => SnapshotHas(cache, "saved"), () => "the agent writes no snapshot");

        // The next snapshot is up to 5 s away.
        await agent.PutAsync("/v1/agent/service/register", $$"""{"Name": "{{Registered}}", "Port": 83, "Tags": ["late"]}""");
        await agent.PutAsync($"/v1/agent/service/deregister/{Deregistered}");
        var dump = await DumpAsync(agent);
        await process.EndAsync(Signal.Kill);
        AssertSnapshotLacksTheChanges(cache);
        return dump;
    }

    public static Task<HashSet<string>> DumpAsync(AdminClient agent) => ApiDump.ReadAsync(agent.GetAsync, ["/v1/agent/services"]);

    public static void AssertSnapshotLacksTheChanges(string cache) =>
        Assert.True(SnapshotHas(cache, Deregistered) && !SnapshotHas(cache, Registered), "node.json has the journal's changes");

    private static bool SnapshotHas(string cache, string service)
    {
        var snapshot = JsonNode.Parse(File.ReadAllText(Path.Combine(cache, "node.json")))!;
        var registration = Encoding.UTF8.GetString(Convert.FromBase64String((string)snapshot["Registration"]!));
        return registration.Contains($"\"{service}\"", StringComparison.Ordinal);
    }
}
