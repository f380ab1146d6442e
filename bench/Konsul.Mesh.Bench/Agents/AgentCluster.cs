using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Cluster;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Agents;

/// <summary>Three servers with ACLs, and the node agents that use them.</summary>
internal sealed class AgentCluster(PartRun run, KonsulCluster servers, CancellationToken cancel) : IAsyncDisposable
{
    public const string ManagementToken = "0b5d1c0e-8a47-4f0c-b1de-6f2e9a3c7d41";

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private readonly List<ProgramProcess> _agents = [];

    public KonsulCluster Servers => servers;

    public HttpClient Admin { get; } = ClientWith(ManagementToken);

    private static IEnumerable<int> All => Enumerable.Range(0, IStoreCluster.Servers);

    public static async Task<AgentCluster> StartAsync(PartRun run, CancellationToken cancel)
    {
        string[] acls = ["--acl-enabled", "--acl-default-policy=deny", $"--initial-management-token={ManagementToken}"];
        var requests = new RequestFiles(run.Folder);
        var servers = await KonsulCluster.StartAsync(run.Options.KonsulBin, run.Folder, requests, run.Time, cancel, flags: acls);
        return new AgentCluster(run, servers, cancel);
    }

    public static HttpClient ClientWith(string token) =>
        new(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "X-Consul-Token", token } } };

    /// <summary>Creates a token with these rules, and returns its secret.</summary>
    public async Task<string> TokenAsync(string rules)
    {
        var policy = await PutAsync("acl/policy", JsonContent.Create(new { Name = $"p{Guid.NewGuid():N}", Rules = rules }));
        var token = await PutAsync("acl/token", JsonContent.Create(new { Policies = new[] { new { ID = (string?)policy["ID"] } } }));
        return (string)token["SecretID"]!;
    }

    /// <param name="path">Under <c>/v1/</c>.</param>
    public async Task<JsonNode> PutAsync(string path, HttpContent body)
    {
        using var response = await Admin.PutAsync(new Uri(servers.Api(0), path), body, cancel);
        var text = await response.Content.ReadAsStringAsync(cancel);
        return response.IsSuccessStatusCode ? JsonNode.Parse(text)! : throw new BenchException($"PUT {path}: {text}");
    }

    /// <summary>Starts an agent, on the saved state of an earlier one with this name, and waits until it is ready.</summary>
    /// <param name="bin">The folder with konsul-proxy.</param>
    /// <param name="server">The only server that it knows; null for all.</param>
    public async Task<(ProgramProcess Process, Uri Api)> StartAgentAsync(string node, string bin, int? server, params string[] options)
    {
        var api = new Uri($"http://127.0.0.1:{FreePorts.Next()}");
        var known = server is { } only ? [only] : All;
        var process = ProgramProcess.StartMeasured($"agent {node}", Path.Combine(bin, "konsul-proxy"),
        [
            "agent", $"--node={node}", $"--cache-dir={Path.Combine(run.Folder, node)}", $"--agent-addr={api.Authority}",
            "--advertise-addr=127.0.0.1", "--dns-addr=127.0.0.1:0", "--grpc-addr=127.0.0.1:0",
            .. known.Select(each => $"--server=127.0.0.1:{servers.GrpcPort(each)}"), .. options,
        ]);
        _agents.Add(process);
        await Http.WaitForAsync(process, new Uri(api, "/health/ready"), Deadline, run.Time, cancel);
        return (process, api);
    }

    public Task KillServersAsync() => Task.WhenAll(All.Select(server => servers.EndAsync(server, Signal.Kill)));

    public async Task RestartServersAsync()
    {
        All.ToList().ForEach(servers.Start);
        await Task.WhenAll(All.Select(server => servers.ReadyAsync(server, cancel)));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_agents.Select(agent => agent.DisposeAsync().AsTask()));
        await servers.DisposeAsync();
        Admin.Dispose();
    }
}
