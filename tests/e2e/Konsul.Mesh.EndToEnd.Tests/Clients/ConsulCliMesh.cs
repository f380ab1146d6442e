using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary>One server with ACLs, and Consul's own binary to drive it.</summary>
public sealed class ConsulCliMesh : IAsyncLifetime
{
    public const string Token = "7a26e700-0000-4000-8000-000000000001";

    private static readonly string? Binary = Programs.FindInstalled("consul");
    private MeshHarness? _mesh;

    /// <summary>Skips the test where Consul is not installed.</summary>
    public MeshHarness Mesh
    {
        get
        {
            Assert.SkipWhen(_mesh is null, "consul is neither on PATH nor in ~/.cache/konsul-mesh/consul/bin");
            return _mesh!;
        }
    }

    private Dictionary<string, string> Variables => new()
    {
        ["CHECKPOINT_DISABLE"] = "1",
        ["CONSUL_HTTP_ADDR"] = Mesh.Server.Http.BaseAddress!.Authority,
        ["CONSUL_HTTP_TOKEN"] = Token,
    };

    public async ValueTask InitializeAsync()
    {
        if (Binary is not null)
        {
            _mesh = await MeshHarness.StartAsync("--acl-enabled", "--initial-management-token", Token);
            _mesh.Server.Http.DefaultRequestHeaders.Add("X-Consul-Token", Token);
        }
    }

    public ValueTask DisposeAsync() => _mesh?.DisposeAsync() ?? ValueTask.CompletedTask;

    public ProgramProcess Start(params string[] arguments) => ProgramProcess.Start("consul", Binary!, arguments, Variables, Mesh.Folder);

    /// <summary>Runs <c>consul</c> with space-separated arguments in the mesh's folder, and returns its output.</summary>
    public Task<string> ConsulAsync(string commandLine, int code = 0) => FinishAsync(Start(commandLine.Split(' ')), code);

    public Task<string> CtlAsync(string commandLine, int code = 0) => FinishAsync(
        ProgramProcess.Start("konsulctl", Programs.Ctl, ["--timeout", "100s", .. commandLine.Split(' ')], Variables, Mesh.Folder), code);

    public void WriteFile(string name, string text) => File.WriteAllText(Path.Combine(Mesh.Folder, name), text);

    private static async Task<string> FinishAsync(ProgramProcess process, int code)
    {
        await using (process)
        {
            Assert.True(await process.WaitForExitAsync() == code, $"{process.Name} exited with {process.ExitCode}: {process.Output}");
            return process.Output;
        }
    }
}
