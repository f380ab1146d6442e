using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>
/// Two federated datacenters of one server each, in folders named after them. dc1 was the primary until a failover, and now replicates from
/// dc2. The first release had no failover, so in its recording dc1 is still the primary.
/// </summary>
public static class RecordedFederation
{
    public const string GlobalKey = "/v1/kv/shared?global";
    public const int LagLimitSeconds = 45;

    /// <summary>Only dc2 is told where the other is.</summary>
    public static string[] Options(string datacenter, string grpcAddressOfDc1) => datacenter == "dc1"
        ? ["--datacenter", datacenter, "--primary-datacenter", "dc1"]
        : ["--datacenter", datacenter, "--primary-datacenter", "dc1", "--retry-join-wan", grpcAddressOfDc1];

    public static string EntryPath(string name) => $"/v1/config/service-defaults/{name}?stale";

    /// <summary>Writes a config entry in the primary, and waits until the secondary has its copy.</summary>
    public static async Task AssertEntryReplicatesAsync(AdminClient primary, AdminClient secondary, string name)
    {
        await primary.PutAsync("/v1/config", $$"""{"Kind": "service-defaults", "Name": "{{name}}", "Protocol": "http"}""");
        await UntilFoundAsync(secondary, EntryPath(name));
    }

    internal static async Task<RecordingManifest> WriteAsync(TemporaryFolder output)
    {
        var plan = new ClusterPlan { Size = 1, ProgramFolder = PreviousRelease.Folder };
        await using var dc1 = await ClusterProcesses.StartAsync(plan with { Options = Options("dc1", "") });
        await using var dc2 = await ClusterProcesses.StartAsync(plan with { Options = Options("dc2", dc1.GrpcAddress(0)) });
        using var dc1Api = new AdminClient(dc1, 0);
        using var dc2Api = new AdminClient(dc2, 0);
        await AssertEntryReplicatesAsync(dc1Api, dc2Api, "before");
        await UntilFoundAsync(dc2Api, "/v1/agent/connect/ca/leaf/web");
        await dc1Api.PutAsync(GlobalKey, "everywhere");
        await UntilFoundAsync(dc2Api, $"{GlobalKey}&stale");
        await UntilSecondaryIsCurrentAsync(dc2Api, primary: "dc1");

        await FailOverAsync(dc1, dc2Api);
        await UntilSecondaryIsCurrentAsync(dc1Api, primary: "dc2");
        await dc1Api.PutAsync($"/v1/operator/replication?lag-limit={LagLimitSeconds}s");
        await UntilFoundAsync(dc1Api, $"{GlobalKey}&stale");
        await UntilFoundAsync(dc1Api, "/v1/agent/connect/ca/leaf/web");
        var dump = await ApiDump.ReadAsync(dc1Api.GetAsync, [EntryPath("before")]);

        await ServerFiles.KillAndSaveAsync(dc1, output.File("dc1"));
        await ServerFiles.KillAndSaveAsync(dc2, output.File("dc2"));
        return new(dump) { GrpcAddresses = new() { ["dc1"] = dc1.GrpcAddress(0), ["dc2"] = dc2.GrpcAddress(0) } };
    }

    private static async Task FailOverAsync(ClusterProcesses dc1, AdminClient dc2Api)
    {
        await dc1.KillAsync(0);
        await Eventually.HoldsAsync("dc2 is promoted", async () =>
        {
            using var response = await dc2Api.Http.PutAsync("/v1/operator/failover?from=dc1&to=dc2", null);
            return response.IsSuccessStatusCode ? null : await response.Content.ReadAsStringAsync();
        });
        await dc1.StartAgainAsync(0);
    }

    private static Task UntilSecondaryIsCurrentAsync(AdminClient secondary, string primary) =>
        Eventually.HoldsAsync($"the secondary has caught up with {primary}", async () =>
        {
            var status = JsonNode.Parse(await secondary.GetAsync("/v1/operator/replication"))!;
            var states = status["Datacenters"]!.AsArray().Select(datacenter => (string?)datacenter!["State"]);
            return (string?)status["Primary"] == primary && states.SequenceEqual(["ok", "ok"]) ? null : $"{status}";
        });

    private static Task UntilFoundAsync(AdminClient api, string path) => Eventually.HoldsAsync($"{path} is found", async () =>
    {
        using var response = await api.Http.GetAsync(path);
        return response.IsSuccessStatusCode ? null : $"{response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    });
}
