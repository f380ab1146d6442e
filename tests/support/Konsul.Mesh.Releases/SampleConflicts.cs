using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>The directory of an edge agent whose offline write and offline deletion both met a change at the server.</summary>
public static class SampleConflicts
{
    private const string Status = "/v1/agent/edge";

    /// <returns>The dump of the conflicts.</returns>
    public static async Task<HashSet<string>> WriteAsync(ClusterProcesses cluster, string cache)
    {
        await SampleAgent.WriteAsync(cluster, cache);
        await cluster.StartAgainAsync(0);
        using var server = new AdminClient(cluster, 0);
        await server.PutAsync("/v1/kv/edge/queued", "changed meanwhile");
        await server.PutAsync("/v1/kv/edge/deleted", "changed meanwhile");

        var port = FreePorts.Next();
        await using var process = SampleAgent.Start(PreviousRelease.Folder, cache, cluster.GrpcAddress(0), port);
        using var agent = await SampleAgent.ConnectAsync(port, process.ThrowIfEnded);
        await Eventually.HoldsAsync("both writes are conflicts", async () => (await KeysAsync(agent)).Length == 2);
        var dump = await DumpAsync(agent);
        await process.EndAsync(Signal.Terminate);
        return dump;
    }

    public static async Task<string[]> KeysAsync(AdminClient agent)
    {
        var conflicts = JsonNode.Parse(await agent.GetAsync(Status))!["Conflicts"]!.AsArray();
        return [.. conflicts.Select(conflict => (string)conflict!["Key"]!)];
    }

    public static async Task<HashSet<string>> DumpAsync(AdminClient agent)
    {
        var dump = await ApiDump.ReadAsync(agent.GetAsync, [Status]);
        return [.. dump.Where(line => line.StartsWith($"{Status} .Conflicts", StringComparison.Ordinal))];
    }
}
