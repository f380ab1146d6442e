using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>Fills the catalog, cache and write queue of an edge agent, and reads them back without a server.</summary>
public static class SampleAgent
{
    private const string Remote = "/v1/health/service/remote?cached";

    private static readonly string[] Paths = ["/v1/agent/services", "/v1/agent/checks", "/v1/agent/edge", "/v1/kv/edge/cached", Remote];

    public static string[] Options(string cache, string server, int port) =>
    [
        "--mode", "edge", "--node", "edge-node", "--advertise-addr", "127.0.0.1", "--token", AdminClient.ManagementToken,
        "--cache-dir", cache, "--server", server, "--agent-addr", $"127.0.0.1:{port}", "--dns-addr", "off", "--grpc-addr", "off",
    ];

    public static ProgramProcess Start(string programs, string cache, string server, int port) =>
        ProgramProcess.Start("agent", Programs.In(programs, "konsul-proxy"), ["agent", .. Options(cache, server, port)]);

    public static async Task<AdminClient> ConnectAsync(int port, Action throwIfEnded)
    {
        var agent = new AdminClient(new Uri($"http://127.0.0.1:{port}"), throwIfEnded);
        await Eventually.HoldsAsync("the agent serves", async () => await agent.GetAsync("/v1/agent/services") is not null);
        return agent;
    }

    /// <summary>Runs an agent of the release, kills the cluster's only server, writes offline and stops the agent.</summary>
    /// <returns>The offline agent's dump.</returns>
    public static async Task<HashSet<string>> WriteAsync(ClusterProcesses cluster, string cache)
    {
        using var server = new AdminClient(cluster, 0);
        await server.PutAsync("/v1/catalog/register", """{"Node": "far", "Address": "192.0.2.1", "Service": {"Service": "remote"} }""");
        var port = FreePorts.Next();
        await using var process = Start(PreviousRelease.Folder, cache, cluster.GrpcAddress(0), port);
        using var agent = await ConnectAsync(port, process.ThrowIfEnded);
        await agent.PutAsync("/v1/agent/service/register", """
            {"Name": "online", "Port": 80, "Tags": ["a"], "Meta": {"v": "1"}, "Check": {"TTL": "1h", "Status": "passing"} }
            """);
        await Eventually.HoldsAsync("the service is synced", async () => await server.GetAsync("/v1/catalog/service/online") != "[]");
        foreach (var key in new[] { "cached", "deleted" })
        {
            await agent.PutAsync($"/v1/kv/edge/{key}", "online");
            await agent.GetAsync($"/v1/kv/edge/{key}");
        }

        await agent.GetAsync(Remote);
        await cluster.KillAsync(0);
        await Eventually.HoldsAsync("the agent is offline", async () => !(bool)(await EdgeAsync(agent))["Online"]!);
        await agent.PutAsync("/v1/kv/edge/queued?flags=42", "offline");
        await agent.SendAsync(HttpMethod.Delete, "/v1/kv/edge/deleted");
        await agent.PutAsync("/v1/agent/service/register", """{"Name": "offline", "Port": 81}""");
        var dump = await ApiDump.ReadAsync(agent.GetAsync, Paths);

        // The local catalog does not store its indexes.
        dump.RemoveWhere(line =>
            line.StartsWith("/v1/agent/checks ", StringComparison.Ordinal) && line.Contains("Index = ", StringComparison.Ordinal));
        process.Send(Signal.Terminate);
        Assert.Equal(0, await process.WaitForExitAsync());
        return dump;
    }

    public static async Task AssertOpenedAsync(AdminClient agent, HashSet<string> dump)
    {
        await Eventually.HoldsAsync("the agent is offline", async () => !(bool)(await EdgeAsync(agent))["Online"]!);
        ApiDump.AssertContains(dump, await ApiDump.ReadAsync(agent.GetAsync, Paths));
        Assert.Equal(2, (int)(await EdgeAsync(agent))["Queued"]!);
        Assert.Equal("offline", await agent.GetAsync("/v1/kv/edge/queued?raw"));
        Assert.Equal(42, (int)JsonNode.Parse(await agent.GetAsync("/v1/kv/edge/queued"))![0]!["Flags"]!);
        await agent.SendAsync(HttpMethod.Get, "/v1/kv/edge/deleted", expected: HttpStatusCode.NotFound);
    }

    private static async Task<JsonNode> EdgeAsync(AdminClient agent) => JsonNode.Parse(await agent.GetAsync("/v1/agent/edge"))!;
}
