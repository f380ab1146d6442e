using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Servers configured by environment variables and host names form exactly one cluster.</summary>
public sealed class BootstrapTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int[] _ports = [FreePorts.Next(), FreePorts.Next(), FreePorts.Next()];

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("BOOTSTRAP_EXPECT", "3,3,3")]
    [InlineData("RAFT_BOOTSTRAP", "true,false,false")]
    [InlineData("RAFT_BOOTSTRAP", "false,true,")]
    [InlineData("RAFT_BOOTSTRAP", ",false,true")]
    [InlineData("RAFT_BOOTSTRAP", "true,true,true")]
    [InlineData("RAFT_BOOTSTRAP", ",,")]
    [Trait("Suite", "long")]
    public async Task Start_InThisOrder_FormsOneCluster(string variable, string values)
    {
        List<Task<TestServer>> starting = [];
        foreach (var (i, value) in values.Split(',').Index())
        {
            var bound = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var settings = Settings(i, string.Join(',', _ports.Select(p => $"localhost:{p}")), variable, value);
            starting.Add(TestServer.StartAsync(directory: settings.DataDirectory, change: _ => settings, bound: _ => bound.SetResult()));
            await await Task.WhenAny(bound.Task, starting[^1]);
        }

        var servers = await Task.WhenAll(starting).WaitAsync(Eventually.DefaultTimeout);
        await using TestServer first = servers[0], second = servers[1], third = servers[2];
        await Eventually.HoldsAsync("the key is written", async () => (await first.PutAsync("/v1/kv/lock", "x")).Text == "true");
        foreach (var server in servers)
        {
            await server.UntilAsync("/v1/catalog/nodes", r => r.Json.GetArrayLength() == 3);
            await Eventually.HoldsAsync("the key exists", async () => (await server.MustPutAsync("/v1/kv/lock?cas=0")).Text == "false");
        }
    }

    [Fact]
    public async Task Start_NeitherBootstrapNorJoin_FailsAndNamesBoth()
    {
        var settings = Settings(0, "", "RAFT_BOOTSTRAP", "false");

        var error = await Assert.ThrowsAsync<StartupException>(() => TestServer.StartAsync(directory: settings.DataDirectory, change: _ => settings));

        Assert.Contains("set --retry-join, or --raft-bootstrap=true", error.Message, StringComparison.Ordinal);
    }

    private ServerSettings Settings(int server, string join, string variable, string value)
    {
        var variables = new Dictionary<string, string>
        {
            ["KONSUL_CLUSTER_ENABLED"] = "true",
            ["KONSUL_NODE_ID"] = $"s{server}",
            ["KONSUL_RAFT_BIND_ADDR"] = $"127.0.0.1:{_ports[server]}",
            ["KONSUL_RAFT_JOIN"] = join,
            [$"KONSUL_{variable}"] = value,
        };
        string[] arguments = ["--data-dir", _folder.File($"s{server}"), "--http-addr=127.0.0.1:0", "--grpc-addr=127.0.0.1:0", "--dns-enabled=false"];
        return ServerSettings.From(ServerOptions.Schema.Parse(new ProcessEnvironment(arguments, variables, Stream.Null, Stream.Null)).Values!);
    }
}
