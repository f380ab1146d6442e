namespace Konsul.Mesh.TestKit.Processes;

/// <summary>A real <c>konsul-proxy sidecar</c> on free loopback ports.</summary>
public sealed class SidecarProcess : IAsyncDisposable
{
    private SidecarProcess(ProgramProcess process, IReadOnlyDictionary<string, int> ports)
    {
        (Process, Ports) = (process, ports);
        Admin = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{ports["admin"]}") };
    }

    public ProgramProcess Process { get; }

    /// <summary>Names as in the ports file: admin, agent, inbound.</summary>
    public IReadOnlyDictionary<string, int> Ports { get; }

    public HttpClient Admin { get; }

    /// <param name="name">For messages and the ports file.</param>
    /// <param name="folder">Where the ports file goes.</param>
    /// <param name="grpcAddress">host:port of the server.</param>
    /// <param name="options">For example <c>--service api --service-port 9001</c>.</param>
    public static Task<SidecarProcess> StartAsync(string name, string folder, string grpcAddress, params string[] options) =>
        StartFromAsync(Programs.Folder, name, folder, grpcAddress, options);

    /// <summary>Starts a sidecar of the build in <paramref name="programs"/>.</summary>
    public static Task<SidecarProcess> StartFromAsync(
        string programs, string name, string folder, string grpcAddress, params string[] options) =>
        LaunchSidecarAsync(programs, name, folder, grpcAddress, options, ProxyLimits.Default);

    /// <summary>The same for a sidecar that may get no configuration, and so no inbound port.</summary>
    public static Task<SidecarProcess> StartUnconfiguredFromAsync(
        string programs, string name, string folder, string grpcAddress, params string[] options) =>
        LaunchAsync(programs, "sidecar", name, folder, grpcAddress, ["admin", "agent"], options, ProxyLimits.Default);

    /// <summary>A real <c>konsul-proxy gateway</c>: <c>--kind ingress --service way-in …</c>.</summary>
    public static Task<SidecarProcess> StartGatewayAsync(string name, string folder, string grpcAddress, params string[] options) =>
        StartGatewayFromAsync(Programs.Folder, name, folder, grpcAddress, options);

    /// <summary>Starts a gateway of the build in <paramref name="programs"/>.</summary>
    public static Task<SidecarProcess> StartGatewayFromAsync(
        string programs, string name, string folder, string grpcAddress, params string[] options) =>
        LaunchGatewayAsync(programs, name, folder, grpcAddress, options, ProxyLimits.Default);

    /// <summary>A real <c>konsul-proxy xds</c>.</summary>
    public static Task<SidecarProcess> StartXdsAsync(string name, string folder, string grpcAddress, params string[] options) =>
        LaunchAsync(Programs.Folder, "xds", name, folder, grpcAddress, ["admin", "agent"], options, ProxyLimits.Default);

    internal static Task<SidecarProcess> LaunchSidecarAsync(
        string programs, string name, string folder, string grpcAddress, string[] options, ProxyLimits limits) =>
        LaunchAsync(
            programs, "sidecar", name, folder, grpcAddress, ["admin", "agent", "inbound"],
            options.Contains("--inbound-addr") ? options : ["--inbound-addr", "127.0.0.1:0", .. options], limits);

    internal static Task<SidecarProcess> LaunchGatewayAsync(
        string programs, string name, string folder, string grpcAddress, string[] options, ProxyLimits limits) =>
        LaunchAsync(programs, "gateway", name, folder, grpcAddress, ["admin", "agent"], options, limits);

    private static async Task<SidecarProcess> LaunchAsync(
        string programs, string verb, string name, string folder, string grpcAddress, string[] ports, string[] options, ProxyLimits limits)
    {
        var portsFile = Path.Combine(folder, $"{name}-ports.json");
        File.Delete(portsFile);
        var process = ProgramProcess.Start(
            name,
            Programs.In(programs, "konsul-proxy"),
            [
                verb,
                "--server", grpcAddress,
                "--admin-addr", "127.0.0.1:0",
                "--agent-addr", "127.0.0.1:0",
                "--ports-file", portsFile,
                .. options,
            ],
            limits: limits);
        return new SidecarProcess(process, await PortsFile.ReadAsync(portsFile, process, ports));
    }

    public Task WaitUntilReadyAsync() =>
        Eventually.HoldsAsync(
            $"{Process.Name} is ready",
            async () =>
            {
                Process.ThrowIfEnded();
                using var answer = await Admin.GetAsync("/ready");
                return answer.IsSuccessStatusCode
                    ? null
                    : await answer.Content.ReadAsStringAsync() + "\n" + Process.StateText();
            });

    /// <summary>SIGTERM, and wait for the end: drained and deregistered.</summary>
    public async Task<int> StopAsync()
    {
        Process.Send(Signal.Terminate);
        return await Process.WaitForExitAsync(TimeSpan.FromSeconds(60));
    }

    public async ValueTask DisposeAsync()
    {
        Admin.Dispose();
        await Process.DisposeAsync();
    }
}
