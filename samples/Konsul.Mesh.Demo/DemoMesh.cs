using System.Globalization;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Demo;

/// <summary>The programs of the demo: one server, two api, one web, a sidecar for each.</summary>
internal sealed class DemoMesh : IAsyncDisposable
{
    private readonly MeshHarness _mesh;

    private DemoMesh(MeshHarness mesh, int apiUpstreamPort, int redisUpstreamPort, int webPort)
    {
        (_mesh, ApiUpstreamPort, RedisUpstreamPort) = (mesh, apiUpstreamPort, redisUpstreamPort);
        Web = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{webPort}"), Timeout = TimeSpan.FromSeconds(10) };
    }

    /// <summary>The local port on which web's sidecar offers api.</summary>
    public int ApiUpstreamPort { get; }

    public int RedisUpstreamPort { get; }

    /// <summary>The local port on which web's sidecar offers orders.</summary>
    public int OrdersPortOfWeb { get; } = FreePorts.Next();

    /// <summary>The same for the sidecar of api-1.</summary>
    public int OrdersPortOfApi { get; } = FreePorts.Next();

    /// <summary>Calls the web app.</summary>
    public HttpClient Web { get; }

    public ServerProcess Server => _mesh.Server;

    public IReadOnlyDictionary<string, SidecarProcess> Sidecars => _mesh.Sidecars;

    public string Folder => _mesh.Folder;

    public static async Task<DemoMesh> StartAsync(CancellationToken cancellation)
    {
        var webPort = FreePorts.Next();
        var mesh = await MeshHarness.StartAsync("--traffic-report-interval", "1s");
        var demo = new DemoMesh(mesh, FreePorts.Next(), FreePorts.Next(), webPort);
        try
        {
            await demo.StartApiAsync("api-1", "--upstream", $"orders:{demo.OrdersPortOfApi}");
            await demo.StartApiAsync("api-2");
            demo.Keep(StartApp("Konsul.Samples.Web", "web", webPort, "--api", $"http://127.0.0.1:{demo.ApiUpstreamPort}"));
            await demo.AddSidecarAsync(
                "web", "web", webPort, "--protocol", "http", "--upstream", $"orders:{demo.OrdersPortOfWeb}",
                "--upstream", $"api:{demo.ApiUpstreamPort}", "--upstream", $"redis:{demo.RedisUpstreamPort}");
            var answered = new HashSet<string>();
            await Eventually.HoldsAsync(
                "web reaches both instances of api through the mesh",
                async () =>
                {
                    answered.Add(await Traffic.InstanceAsync(demo.Web, cancellation));
                    return answered.Count == 2 ? null : $"only {answered.Single()} has answered";
                },
                cancellation: cancellation);
            return demo;
        }
        catch
        {
            await demo.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts one more instance of api with its sidecar, and returns when the sidecar is ready.</summary>
    public async Task StartApiAsync(string name, params string[] sidecarOptions)
    {
        var port = FreePorts.Next();
        Keep(StartApp("Konsul.Samples.Api", name, port));
        await AddSidecarAsync(name, "api", port, ["--protocol", "http", .. sidecarOptions]);
    }

    /// <summary>Starts the app that joins the mesh with the library.</summary>
    public void StartOrders()
    {
        string[] settings =
        [
            "--Konsul:Mesh:Service", "orders",
            "--Konsul:Mesh:Server", Server.GrpcAddress,
            "--Konsul:Mesh:InboundAddr", "127.0.0.1:0",
        ];
        Keep(ProgramProcess.Start("orders", "dotnet", [AssemblyOf("Konsul.Samples.Orders"), .. settings]));
    }

    public Task<SidecarProcess> AddSidecarAsync(string id, string service, int port, params string[] options) =>
        _mesh.AddSidecarAsync(id, service, port, options);

    /// <summary>Runs konsulctl in <see cref="Folder"/>, and returns the command line and its output.</summary>
    public async Task<string[]> CtlAsync(int expectedCode, params string[] arguments)
    {
        await using var ctl = ProgramProcess.Start(
            "konsulctl", Programs.Ctl, [.. arguments, "--quiet", "--timeout", "60s", "--address", Server.Http.BaseAddress!.ToString()],
            workingDirectory: Folder);
        StepFailedException.Unless(await ctl.WaitForExitAsync() == expectedCode, ctl.Output);
        return [$"$ konsulctl {string.Join(' ', arguments)}", .. ctl.Lines];
    }

    public T Keep<T>(T started)
        where T : IAsyncDisposable => _mesh.Keep(started);

    public async ValueTask DisposeAsync()
    {
        Web.Dispose();
        await _mesh.DisposeAsync();
    }

    private static string AssemblyOf(string project) =>
        Path.Combine(Programs.Root, "artifacts", "bin", project, "release", project + ".dll");

    private static ProgramProcess StartApp(string project, string name, int port, params string[] options)
    {
        var assembly = AssemblyOf(project);
        return ProgramProcess.Start(
            name, "dotnet", [assembly, "--name", name, "--port", port.ToString(CultureInfo.InvariantCulture), .. options]);
    }
}
