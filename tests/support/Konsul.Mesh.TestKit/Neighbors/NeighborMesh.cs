using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>An HTTP, a gRPC and a TCP app behind real proxies. Each service is named after its protocol.</summary>
public sealed class NeighborMesh : IAsyncDisposable
{
    private readonly MeshHarness _near;
    private readonly string[] _options;
    private readonly INeighborLibrary? _library;

    private NeighborMesh(MeshHarness near, string[] options, INeighborLibrary? library)
    {
        _near = near;
        _near.Limits = Limits;
        _options = options;
        _library = library;
    }

    /// <summary>
    /// The neighbors' crowds do not fit the chart's limit for a sidecar, and a proxy cannot tell them from the bystanders, which have the
    /// same address. Every proxy therefore gets the limit of a gateway, unless the run asks for another one than the chart's.
    /// </summary>
    public static ProxyLimits Limits =>
        ProxyLimits.Default == ProxyLimits.Chart ? ProxyLimits.Of(ProxyLimits.GatewayMebibytes) : ProxyLimits.Default;

    public NeighborPorts Ports { get; private set; } = new(FreePorts.Next(), FreePorts.Next(), FreePorts.Next());

    private (string Service, int Port)[] Entries => [("http", Ports.Http), ("grpc", Ports.Grpc), ("tcp", Ports.Tcp)];

    /// <param name="lane">The proxies' <c>--fastest-lane</c>. Their other options have the defaults.</param>
    /// <param name="library">Null for sidecars at both ends of the route.</param>
    public static async Task<NeighborMesh> StartAsync(NeighborRoute route, string lane, INeighborLibrary? library = null)
    {
        string[] kmux = route == NeighborRoute.SidecarsWithoutKmux ? ["--kmux", "false"] : [];
        var mesh = new NeighborMesh(await MeshHarness.StartAsync(), ["--fastest-lane", lane, .. kmux], library);
        try
        {
            await mesh.BuildAsync(route);
            await Eventually.HoldsAsync("every app answers", () => Bystanders.ProbeAsync(mesh.Ports));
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
            ("http", _near.Keep(await FakeApp.StartAsync(NeighborApp.HandleAsync)).Port),
            ("grpc", _near.Keep(await FakeApp.StartAsync(NeighborApp.HandleAsync, HttpProtocols.Http2)).Port),
            ("tcp", _near.Keep(TcpEcho.Start()).Port),
        ];
        foreach (var (service, _) in apps)
        {
            await _near.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = service, Protocol = service });
        }

        var home = route == NeighborRoute.MeshGateways ? await AddDatacenterAsync() : _near;
        await (route == NeighborRoute.Terminating ? AddTerminatingGatewayAsync(apps) : AddSidecarsAsync(home, apps));
        await (route == NeighborRoute.Ingress ? AddIngressAsync() : AddCallerAsync(datacenter: home == _near ? "dc1" : "dc2"));
    }

    private async Task<MeshHarness> AddDatacenterAsync()
    {
        await _near.Server.PutAsync("/v1/config", new { Kind = "proxy-defaults", Name = "global", MeshGateway = new { Mode = "local" } });
        var far = _near.Keep(await MeshHarness.StartAsync(
            "--datacenter", "dc2", "--primary-datacenter", "dc1", "--retry-join-wan", _near.Server.GrpcAddress));
        far.Limits = Limits;
        await _near.AddGatewayAsync("mesh", "border");
        await far.AddGatewayAsync("mesh", "border");
        return far;
    }

    private async Task AddSidecarsAsync(MeshHarness home, (string Service, int Port)[] apps)
    {
        foreach (var (service, port) in apps)
        {
            if (_library is { IsInApps: true } && service != "tcp")
            {
                await _library.AddAppAsync(home, service);
            }
            else
            {
                await home.AddSidecarAsync(service, service, port, _options);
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
        await _near.AddGatewayAsync("terminating", "way-out", _options);
    }

    private async Task AddIngressAsync()
    {
        var listeners = Entries.Select(entry => new
        {
            entry.Port,
            Protocol = entry.Service,
            Services = new[] { new { Name = entry.Service, Hosts = entry.Service == "tcp" ? [] : (string[])["*"] } },
        });
        await _near.Server.PutAsync("/v1/config", new { Kind = "ingress-gateway", Name = "way-in", Listeners = listeners });
        await _near.AddGatewayAsync("ingress", "way-in", _options);
    }

    private async Task AddCallerAsync(string datacenter)
    {
        var upstreams = Entries.Select(entry => $"{entry.Service}:{entry.Port}:{datacenter}");
        if (_library is { IsInCaller: true })
        {
            Ports = Ports with
            {
                InProcess = await _library.AddCallerAsync(_near, upstreams),
                HostSuffix = datacenter == "dc1" ? "" : $".service.{datacenter}.konsul",
            };
            return;
        }

        var flags = upstreams.SelectMany(upstream => (string[])["--upstream", upstream]);
        await _near.AddSidecarAsync("web", "web", _near.Keep(await FakeApp.SayingAsync("web")).Port, [.. flags, .. _options]);
    }
}
