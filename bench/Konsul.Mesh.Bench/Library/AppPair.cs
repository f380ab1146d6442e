using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Library;

/// <summary>A .NET client, a .NET server and whatever connects them with mTLS. <paramref name="name"/> is the server's service.</summary>
/// <param name="protocol">http or grpc.</param>
internal sealed class AppPair(string name, string protocol, PartRun run, MeshCertificates certificates) : IAsyncDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    private readonly List<ProgramProcess> _processes = [];
    private readonly int _httpPort = FreePorts.Next();
    private readonly int _grpcPort = FreePorts.Next();
    private readonly int _controlPort = FreePorts.Next();

    public string Name => name;

    /// <summary>Of the apps and their proxies.</summary>
    public double CpuMicroseconds => _processes.Sum(process => ProcStat.CpuMicroseconds(process.Id));

    private static string App => Path.Combine(Programs.Root, "artifacts/bin/Konsul.Mesh.Bench.App/release/Konsul.Mesh.Bench.App.dll");

    private string Caller => $"{name}-client";

    private int ServedPort => protocol == "grpc" ? _grpcPort : _httpPort;

    public Task StartDirectAsync(CancellationToken cancel) => StartAppsAsync(
        ["--Certificate", certificates.Server], ["--Certificate", certificates.Client], $"https://127.0.0.1:{ServedPort}", cancel);

    public async Task StartLibraryAsync(CancellationToken cancel)
    {
        await AllowCallerAsync(cancel);
        await StartAppsAsync(SettingsOf(name), SettingsOf(Caller), $"http://{name}", cancel);

        string[] SettingsOf(string service) =>
            ["--Mesh", "true", "--Konsul:Mesh:Service", service, "--Konsul:Mesh:Server", run.Server.Grpc];
    }

    public async Task StartSidecarsAsync(CancellationToken cancel)
    {
        var upstream = FreePorts.Next();
        await AllowCallerAsync(cancel);
        await StartAsync(name, "--service-port", $"{ServedPort}");
        await StartAsync(Caller, "--service-port", $"{_controlPort}", "--upstream", $"{name}:{upstream}");
        await StartAppsAsync([], [], $"http://127.0.0.1:{upstream}", cancel);

        async Task StartAsync(string service, params string[] options)
        {
            string[] role = ["--service", service, "--inbound-addr", "127.0.0.1:0", "--outbound-addr", "127.0.0.1:0", .. options];
            var sidecar = await KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, service, run.Server, role, run.Time, cancel);
            _processes.Add(sidecar.Process);
        }
    }

    public Task StartHaProxyAsync(CancellationToken cancel)
    {
        var topology = protocol == "grpc" ? Topology.Grpc : Topology.Http;
        var setup = new PairSetup(run.Folder, certificates, ServedPort, run.Time) { Topology = topology };
        var pair = HaProxyPair.Start(setup.For(name), HaProxyPair.Tuned);
        _processes.AddRange([pair.Inbound, pair.Outbound]);
        return StartAppsAsync([], [], $"http://127.0.0.1:{pair.OutboundPort}", cancel);
    }

    /// <returns>The number of calls, and their median and 99th percentile in microseconds.</returns>
    public async Task<(int Calls, int P50, int P99)> CallAsync(int callers, TimeSpan duration, CancellationToken cancel)
    {
        var text = await Http.Client.GetStringAsync(RunUrl(callers, duration), cancel);
        var numbers = text.Split(' ').Select(number => int.Parse(number, CultureInfo.InvariantCulture)).ToArray();
        return (numbers[0], numbers[1], numbers[2]);
    }

    /// <summary>Per app with its proxy, after the apps have collected their garbage.</summary>
    /// <returns>All private bytes, and the part of them that holds the JIT's code and types.</returns>
    public async Task<(double All, double Compiled)> PrivateBytesAsync(CancellationToken cancel)
    {
        await Http.Client.GetStringAsync($"http://127.0.0.1:{_controlPort}/collect/{protocol}", cancel);
        var compiled = _processes.Sum(process => ProcStat.CompiledCodeBytes(process.Id)) / 2.0;
        var anonymous = _processes.Sum(process => ProcStat.PrivateBytes(process.Id)) / 2.0;
        return (anonymous + compiled, compiled);
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_processes.Select(process => process.DisposeAsync().AsTask()));

    private Uri RunUrl(int callers, TimeSpan duration) =>
        new($"http://127.0.0.1:{_controlPort}/run/{protocol}?callers={callers}&milliseconds={(int)duration.TotalMilliseconds}");

    /// <summary>Allows only the caller, so that the server has a rule to evaluate.</summary>
    private Task AllowCallerAsync(CancellationToken cancel) => run.Server.PutAsync("config", JsonNode.Parse($$"""
        {"Kind": "service-intentions", "Name": "{{name}}",
         "Sources": [{"Name": "{{Caller}}", "Action": "allow"}, {"Name": "*", "Action": "deny"}]}
        """), cancel);

    private async Task StartAppsAsync(string[] server, string[] client, string target, CancellationToken cancel)
    {
        Start(name, ["--Role", "server", "--Port", $"{_httpPort}", "--GrpcPort", $"{_grpcPort}", .. server]);
        var caller = Start(Caller, ["--Role", "client", "--ControlPort", $"{_controlPort}", "--Target", target, .. client]);
        await Http.WaitForAsync(caller, RunUrl(callers: 1, TimeSpan.FromMilliseconds(100)), StartTimeout, run.Time, cancel);

        ProgramProcess Start(string service, string[] settings)
        {
            _processes.Add(ProgramProcess.StartMeasured(service, Environment.ProcessPath!, [App, .. settings]));
            return _processes[^1];
        }
    }
}
