using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Proxy.Sidecar;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>A server in this process, and programs that join it. They register some of their routes only as they start.</summary>
internal sealed class RunningPrograms : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Stack<InProcessProgram> _programs = [];
    private readonly string _grpcAddress = FreeAddress();

    public string PathOf(string name) => _folder.File(name);

    public async Task<KonsulServer> StartServerAsync()
    {
        var address = FreeAddress();
        string[] options =
        [
            "--node-id", "server", "--data-dir", PathOf("data"), "--http-addr", address, "--grpc-addr", _grpcAddress,
            "--dns-addr", "127.0.0.1:0", "--raft-addr", "127.0.0.1:0",
        ];
        var server = new TaskCompletionSource<KonsulServer>(TaskCreationOptions.RunContinuationsAsynchronously);
        await StartAsync(ServerOptions.Schema, options, $"http://{address}/health/ready", async context =>
        {
            var parts = ServerParts.Of(context, () => StaticDefinitions.Empty);
            await using var started = await KonsulServer.StartAsync(ServerSettings.From(context.Values), parts, context.Drain.Draining);
            server.SetResult(started);
            await context.WhenDrainingAsync();
            return 0;
        });
        return await server.Task.WaitAsync(Eventually.DefaultTimeout);
    }

    /// <summary>In edge mode, which has every route.</summary>
    public async Task<(NodeAgentHost Agent, string Address)> StartAgentAsync()
    {
        var (address, cache) = (FreeAddress(), PathOf("agent"));
        string[] options =
        [
            "--mode", "edge", "--node", "agent", "--advertise-addr", "127.0.0.1", "--cache-dir", cache, "--server", _grpcAddress,
            "--agent-addr", address, "--dns-addr", "off", "--grpc-addr", "off",
        ];
        NodeAgentHost? agent = null;
        await StartAsync(AgentSchema.Create(), options, $"http://{address}/health/ready", async context =>
        {
            await using var host = agent = new NodeAgentHost(context, new(context.Values, []), cache, values => new(values, []));
            return await host.RunAsync();
        });
        return (agent!, address);
    }

    public async Task<(SidecarHost Proxy, string HealthAddress)> StartProxyAsync(string verb, params string[] more)
    {
        var (admin, health) = (FreeAddress(), FreeAddress());
        string[] listeners = verb == "sidecar" ? ["--inbound-addr", "127.0.0.1:0", "--outbound-addr", "127.0.0.1:0"] : [];
        string[] options =
        [
            verb, "--service", $"sample-{verb}", "--server", _grpcAddress, "--admin-addr", admin, "--health-addr", health,
            "--agent-addr", "127.0.0.1:0", "--drain-timeout", "1s", .. listeners, .. more,
        ];
        SidecarHost? proxy = null;
        await StartAsync(ProxySchema.Create(), options, $"http://{admin}/ready", async context =>
        {
            await using var host = proxy = new SidecarHost(context, SidecarOptions.From(context.Values));
            return await host.RunAsync();
        });
        return (proxy!, health);
    }

    public async ValueTask DisposeAsync()
    {
        while (_programs.TryPop(out var program))
        {
            await program.DisposeAsync();
        }

        _folder.Dispose();
    }

    private static string FreeAddress() => $"127.0.0.1:{FreePorts.Next()}";

    private async Task StartAsync(OptionSchema schema, string[] options, string readyUrl, Func<ProgramContext, Task<int>> main)
    {
        var program = new InProcessProgram(schema, options, TimeProvider.System, main);
        _programs.Push(program);
        using var client = new HttpClient();
        await program.WaitUntilReadyAsync(client, readyUrl);
    }
}
