using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>One <c>konsul-proxy sidecar</c> on free ports, ready when its admin endpoint says so.</summary>
internal sealed record KonsulSidecar(ProgramProcess Process, int InboundPort, int AdminPort)
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    public static Task<KonsulSidecar> StartAsync(
        string bin, string folder, string name, KonsulServer server, IEnumerable<string> role, TimeProvider time, CancellationToken cancel) =>
        StartAsync(bin, folder, name, server, ["sidecar", .. role], ["admin", "inbound"], time, cancel);

    /// <summary>A gateway instead; it has no inbound port.</summary>
    public static Task<KonsulSidecar> StartGatewayAsync(
        string bin, string folder, string name, KonsulServer server, IEnumerable<string> role, TimeProvider time, CancellationToken cancel) =>
        StartAsync(bin, folder, name, server, ["gateway", .. role], ["admin"], time, cancel);

    /// <summary>The agent of a proxyless app; it has no inbound port.</summary>
    public static Task<KonsulSidecar> StartXdsAsync(
        string bin, string folder, string name, KonsulServer server, string[] role, TimeProvider time, CancellationToken cancel) =>
        StartAsync(bin, folder, name, server, ["xds", .. role], ["admin"], time, cancel);

    private static async Task<KonsulSidecar> StartAsync(
        string bin, string folder, string name, KonsulServer server, IEnumerable<string> role, string[] awaited, TimeProvider time, CancellationToken cancel)
    {
        const string any = "127.0.0.1:0";
        Directory.CreateDirectory(folder);
        var file = Path.Combine(folder, $"{name}-ports.json");
        File.Delete(file);
        string[] arguments =
        [
            .. role, "--server", server.Grpc, "--admin-addr", any, "--agent-addr", any,
            "--log-level", "warn", "--cache-dir", Path.Combine(folder, $"{name}-cache"), "--ports-file", file,
        ];
        var command = ProxyLauncher.Command(Path.Combine(bin, "konsul-proxy"), arguments, server.ProxyLimits);
        var process = ProgramProcess.StartMeasured($"konsul-proxy {name}", command[0], command[1..]);
        try
        {
            var ports = await PortsFile.ReadPromptlyAsync(file, process, awaited, Deadline, cancel);
            await Http.WaitForAsync(process, new Uri($"http://127.0.0.1:{ports["admin"]}/ready"), Deadline, time, cancel);
            return new KonsulSidecar(process, awaited.Contains("inbound") ? ports["inbound"] : 0, ports["admin"]);
        }
        catch
        {
            await process.DisposeAsync();
            throw;
        }
    }
}
