using System.Net;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.NodeAgents;

/// <summary>A node agent in this process.</summary>
internal sealed class TestAgent : IAsyncDisposable
{
    private readonly string _address = $"127.0.0.1:{FreePorts.Next()}";
    private readonly TestServer _server;
    private readonly InProcessProgram _program;

    public TestAgent(TestServer server, string node, string directory, TimeProvider? time = null, params string[] more)
        : this(server, node, directory, time, ceiling: null, more)
    {
    }

    public TestAgent(TestServer server, string node, string directory, TimeProvider? time, MemoryCeiling? ceiling, string[] more)
    {
        string[] options =
        [
            "--node", node, "--advertise-addr", "127.0.0.1", "--agent-addr", _address,
            .. more.Contains("--server") ? Array.Empty<string>() : ["--server", $"127.0.0.1:{server.Server.GrpcPort}"],
            .. more.Contains("--grpc-addr") ? Array.Empty<string>() : ["--grpc-addr", "off"],
            "--dns-addr", "off", "--cache-dir", directory, .. more,
        ];
        _server = server;
        _program = new InProcessProgram(AgentSchema.Create(), options, time ?? TimeProvider.System, async context =>
        {
            await using var host = new NodeAgentHost(context, new(context.Values, []), directory, values => new(values, []));
            return await host.RunAsync(ceiling);
        });
    }

    public string Address => _address;

    public Task ReadyAsync() => UntilAsync("/health/ready", reply => reply.Status == HttpStatusCode.OK);

    public Task<Reply> GetAsync(string target) => _server.GetAsync($"http://{_address}{target}");

    public Task<Reply> PutAsync(string target, string body = "") => _server.PutAsync($"http://{_address}{target}", body);

    public Task UntilAsync(string target, Func<Reply, bool> holds) => Eventually.HoldsAsync(target, async () =>
    {
        _program.ThrowIfEnded();
        return await GetAsync(target) is var reply && holds(reply) ? null : $"{reply.Status} {reply.Text}";
    });

    public ValueTask DisposeAsync() => _program.DisposeAsync();
}
