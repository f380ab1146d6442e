using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>An HTTP, a gRPC and a TCP app behind real proxies. Each service is named after its protocol.</summary>
public sealed class NeighborMesh : IAsyncDisposable
{
    /// <summary>The host of an ingress gateway's listeners that have TLS.</summary>
    public const string TlsHost = "app.test";

    private readonly MeshHarness _near;
    private readonly string[] _options;
    private readonly NeighborSetup _setup;
    private readonly List<(SidecarProcess Proxy, ProxyLimits Limits)> _proxies = [];

    private NeighborMesh(MeshHarness near, NeighborSetup setup)
    {
        string[] kmux = setup.Route == NeighborRoute.SidecarsWithoutKmux ? ["--kmux", "false"] : [];
        _near = near;
        _options = ["--fastest-lane", setup.Lane, .. kmux];
        _setup = setup;
    }

    /// <summary>All sidecars and gateways.</summary>
    public IReadOnlyList<(SidecarProcess Proxy, ProxyLimits Limits)> Proxies => _proxies;

    public NeighborPorts Ports { get; private set; } = new(FreePorts.Next(), FreePorts.Next(), FreePorts.Next());

    private (string Service, int Port)[] Entries => [("http", Ports.Http), ("grpc", Ports.Grpc), ("tcp", Ports.Tcp)];

    public static async Task<NeighborMesh> StartAsync(NeighborRoute route, string lane, INeighborLibrary? library = null) =>
        await StartAsync(new NeighborSetup(route) { Lane = lane, Library = library }, Bystanders.ProbeAsync);

    /// <param name="probe">Returns null once every app answers, and otherwise why not.</param>
    public static async Task<NeighborMesh> StartAsync(NeighborSetup setup, Func<NeighborPorts, Task<string?>> probe)
    {
        var mesh = new NeighborMesh(await MeshHarness.StartAsync(), setup);
        try
        {
            await mesh.BuildAsync(setup.Route);
            await Eventually.HoldsAsync("every app answers", () => probe(mesh.Ports));
            return mesh;
        }
        catch
        {
            await mesh.DisposeAsync();
            throw;
        }
    }

    public ValueTask DisposeAsync() => _near.DisposeAsync();

    private async Task BuildAsync(NeighborRoute route)
    {
        (string Service, int Port)[] apps =
        [
            ("http", _near.Keep(await FakeApp.StartAsync(_setup.App)).Port),
            ("grpc", _near.Keep(await FakeApp.StartAsync(_setup.App, HttpProtocols.Http2)).Port),
            ("tcp", _near.Keep(TcpEcho.Start()).Port),
        ];
        foreach (var (service, _) in apps)
        {
            await _near.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = service, Protocol = service });
        }

        await (_setup.Configure?.Invoke(_near.Server) ?? Task.CompletedTask);
        var home = route == NeighborRoute.MeshGateways ? await AddDatacenterAsync() : _near;
        await (route == NeighborRoute.Terminating ? AddTerminatingGatewayAsync(apps) : AddSidecarsAsync(home, apps));
        await (route == NeighborRoute.Ingress ? AddIngressAsync() : AddCallerAsync(datacenter: home == _near ? "dc1" : "dc2"));
    }

    private async Task<MeshHarness> AddDatacenterAsync()
    {
        await _near.Server.PutAsync("/v1/config", new { Kind = "proxy-defaults", Name = "global", MeshGateway = new { Mode = "local" } });
        var far = _near.Keep(await MeshHarness.StartAsync(
            "--datacenter", "dc2", "--primary-datacenter", "dc1", "--retry-join-wan", _near.Server.GrpcAddress));
        await AddGatewayAsync(_near, "mesh", "border", []);
        await AddGatewayAsync(far, "mesh", "border", []);
        return far;
    }

    private async Task AddSidecarsAsync(MeshHarness home, (string Service, int Port)[] apps)
    {
        foreach (var (service, port) in apps)
        {
            if (_setup.Library is { IsInApps: true } library && service != "tcp")
            {
                await library.AddAppAsync(home, service);
            }
            else
            {
                await AddSidecarAsync(home, service, port, _options);
            }
        }
    }

    private async Task AddTerminatingGatewayAsync((string Service, int Port)[] apps)
    {
        foreach (var (service, port) in apps)
        {
            var instance = new { Service = service, Port = port };
            await _near.Server.PutAsync("/v1/catalog/register", new { Node = "outside", Address = "127.0.0.1", Service = instance });
        }

        var services = apps.Select(app => new { Name = app.Service });
        await _near.Server.PutAsync("/v1/config", new { Kind = "terminating-gateway", Name = "way-out", Services = services });
        await AddGatewayAsync(_near, "terminating", "way-out", _options);
    }

    private async Task AddIngressAsync()
    {
        var host = _setup.HasIngressTls ? TlsHost : "*";
        var listeners = Entries.Select(entry => new
        {
            entry.Port,
            Protocol = entry.Service,
            TLS = new { Enabled = _setup.HasIngressTls && entry.Service != "tcp" },
            Services = new[] { new { Name = entry.Service, Hosts = entry.Service == "tcp" ? [] : (string[])[host] } },
        });
        await _near.Server.PutAsync("/v1/config", new { Kind = "ingress-gateway", Name = "way-in", Listeners = listeners });
        await AddGatewayAsync(_near, "ingress", "way-in", _options);
    }

    private async Task AddCallerAsync(string datacenter)
    {
        var upstreams = Entries.Select(entry => $"{entry.Service}:{entry.Port}:{datacenter}");
        if (_setup.Library is { IsInCaller: true } library)
        {
            Ports = Ports with
            {
                InProcess = await library.AddCallerAsync(_near, upstreams),
                HostSuffix = datacenter == "dc1" ? "" : $".service.{datacenter}.konsul",
            };
            return;
        }

        var flags = upstreams.SelectMany(upstream => (string[])["--upstream", upstream]);
        await AddSidecarAsync(_near, "web", _near.Keep(await FakeApp.SayingAsync("web")).Port, [.. flags, .. _options]);
    }

    private async Task AddSidecarAsync(MeshHarness home, string service, int appPort, string[] options)
    {
        home.Limits = _setup.SidecarLimits;
        _proxies.Add((await home.AddSidecarAsync(service, service, appPort, options), home.Limits));
    }

    private async Task AddGatewayAsync(MeshHarness home, string kind, string service, string[] options)
    {
        home.Limits = _setup.GatewayLimits;
        _proxies.Add((await home.AddGatewayAsync(kind, service, options), home.Limits));
    }
}
