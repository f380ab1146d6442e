using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Platforms;

/// <summary>A server and the sidecars of web and api, each on the code paths of a system that the test names.</summary>
internal sealed class EmulatedMesh : IAsyncDisposable
{
    public const string OnLinux = "";
    public const string OnMacOS = "macos";
    public const string OnWindows = "windows";

    private const string AnyPort = "127.0.0.1:0";

    private readonly TemporaryFolder _folder = new();
    private readonly DisposalStack _running = new();
    private readonly int _httpPort = FreePorts.Next();
    private readonly int _grpcPort = FreePorts.Next();
    private readonly int _upstreamPort = FreePorts.Next();

    public EmulatedMesh() => Http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{_httpPort}") };

    /// <summary>Its base address is the server's.</summary>
    public HttpClient Http { get; }

    public string Folder => _folder.Path;

    public static Dictionary<string, string> Emulating(string system) => new() { [Platform.EmulationVariable] = system };

    /// <summary>These systems have neither cgroups nor event loops, so a proxy gets no limits.</summary>
    public static ProgramProcess Start(string system, string program, params string[] arguments) =>
        ProgramProcess.Start(Path.GetFileName(program), program, arguments, Emulating(system), limits: ProxyLimits.None);

    /// <summary>Every start has the same data directory and ports.</summary>
    public async Task<ProgramProcess> StartServerAsync(string system, params string[] options)
    {
        var server = Keep(Start(system, Programs.Server,
        [
            "--data-dir", _folder.File("data"), "--default-intention-policy", "allow", "--http-addr", $"127.0.0.1:{_httpPort}",
            "--grpc-addr", $"127.0.0.1:{_grpcPort}", "--dns-addr", AnyPort, "--raft-addr", AnyPort, .. options,
        ]));
        await WaitForStatusAsync(server, "/health/ready", 200);
        return server;
    }

    /// <summary>Does not wait for readiness. The app answers with the service's name, and web has an upstream port for api.</summary>
    public async Task<EmulatedSidecar> StartSidecarAsync(string system, string service)
    {
        var app = Keep(await FakeApp.SayingAsync(service));
        var portsFile = _folder.File($"{service}-ports.json");
        File.Delete(portsFile);
        string[] upstream = service == "web" ? ["--upstream", $"api:{_upstreamPort}"] : [];
        var process = Keep(Start(system, Programs.Proxy,
        [
            "sidecar", "--server", $"127.0.0.1:{_grpcPort}", "--service", service, "--service-id", service,
            "--service-port", $"{app.Port}", "--protocol", "http", "--cache-dir", _folder.File($"{service}-cache"),
            "--admin-addr", AnyPort, "--agent-addr", AnyPort, "--inbound-addr", AnyPort, "--outbound-addr", AnyPort,
            "--ports-file", portsFile, .. upstream,
        ]));
        return new EmulatedSidecar(process, await PortsFile.ReadAsync(portsFile, process, "admin", "inbound"));
    }

    public ProgramProcess StartIngress(string system, string service) => Keep(Start(system, Programs.Proxy,
    [
        "gateway", "--kind", "ingress", "--service", service, "--server", $"127.0.0.1:{_grpcPort}",
        "--listen", AnyPort, "--admin-addr", AnyPort, "--agent-addr", AnyPort,
    ]));

    public ProgramProcess StartCtl(string system, params string[] arguments) =>
        Keep(Start(system, Programs.Ctl, ["--address", Http.BaseAddress!.ToString(), "--timeout", "100s", .. arguments]));

    /// <summary>Calls api through web's upstream port.</summary>
    public Task<string> CallAsync() => Http.GetStringAsync($"http://127.0.0.1:{_upstreamPort}/");

    public Task WaitForCallAsync() => Eventually.HoldsAsync("web reaches api", async () => await CallAsync() == "api");

    /// <returns>The body of that response.</returns>
    public async Task<string> WaitForStatusAsync(ProgramProcess process, string url, int status)
    {
        var body = "";
        await Eventually.HoldsAsync($"{url} answers {status}", async () =>
        {
            process.ThrowIfEnded();
            using var response = await Http.GetAsync(url);
            body = await response.Content.ReadAsStringAsync();
            return (int)response.StatusCode == status ? null : body;
        });
        return body;
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await _running.DisposeAsync();
        _folder.Dispose();
    }

    private T Keep<T>(T started)
        where T : IAsyncDisposable => _running.Keep(started);
}

internal sealed record EmulatedSidecar(ProgramProcess Process, IReadOnlyDictionary<string, int> Ports)
{
    public string ReadyUrl => $"http://127.0.0.1:{Ports["admin"]}/ready";
}
