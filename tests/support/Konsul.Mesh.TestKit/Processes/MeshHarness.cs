using System.Globalization;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>A mesh of real programs on loopback: one konsul-server and as many sidecars as a test adds. All are stopped in reverse order.</summary>
public sealed class MeshHarness : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly DisposalStack _running = new() { BeforeDisposal = program => (program as SidecarProcess)?.Process.Abort() };
    private readonly Dictionary<string, SidecarProcess> _sidecars = [];

    private MeshHarness()
    {
    }

    public ServerProcess Server { get; private set; } = null!;

    /// <summary>By the id given to <see cref="AddSidecarAsync"/>.</summary>
    public IReadOnlyDictionary<string, SidecarProcess> Sidecars => _sidecars;

    public string Folder => _folder.Path;

    /// <summary>Of the sidecars and gateways that are added from now on.</summary>
    public ProxyLimits Limits { get; set; } = ProxyLimits.Default;

    public static async Task<MeshHarness> StartAsync(params string[] serverOptions)
    {
        var mesh = new MeshHarness();
        try
        {
            mesh.Server = mesh.Keep(await ServerProcess.StartAsync(mesh.Folder, serverOptions));
            return mesh;
        }
        catch
        {
            await mesh.DisposeAsync();
            throw;
        }
    }

    /// <summary>A mesh on a server that outlives it. Its registrations and config entries stay on that server.</summary>
    public static MeshHarness On(ServerProcess server) => new() { Server = server };

    /// <summary>Makes what listens on <paramref name="appPort"/> an instance of <paramref name="service"/>, by starting a sidecar that
    /// registers both; returns when the sidecar is ready.</summary>
    public async Task<SidecarProcess> AddSidecarAsync(string id, string service, int appPort, params string[] options)
    {
        var sidecar = Keep(await SidecarProcess.LaunchSidecarAsync(
            Programs.Folder,
            $"sidecar-{id}",
            Folder,
            Server.GrpcAddress,
            [
                "--service", service,
                "--service-id", id,
                "--service-port", appPort.ToString(CultureInfo.InvariantCulture),
                "--outbound-addr", "127.0.0.1:0",
                .. options,
            ],
            Limits));
        _sidecars[id] = sidecar;
        await sidecar.WaitUntilReadyAsync();
        return sidecar;
    }

    /// <summary>Starts a gateway on loopback; returns when it is ready.</summary>
    public async Task<SidecarProcess> AddGatewayAsync(string kind, string service, params string[] options)
    {
        string[] role = ["--kind", kind, "--service", service, "--listen", "127.0.0.1:0", .. options];
        var gateway = Keep(await SidecarProcess.LaunchGatewayAsync(
            Programs.Folder, $"gateway-{service}", Folder, Server.GrpcAddress, role, Limits));
        await gateway.WaitUntilReadyAsync();
        return gateway;
    }

    /// <summary>For tests in which no request to a service may fail: on a busy machine a connection may take longer than the usual five seconds.</summary>
    public Task ExtendConnectTimeoutAsync(string service) =>
        Server.PutAsync("/v1/config", new { Kind = "service-resolver", Name = service, ConnectTimeout = "2m" });

    /// <summary>Hands a program or app over to be stopped with the mesh.</summary>
    public T Keep<T>(T started)
        where T : IAsyncDisposable => _running.Keep(started);

    /// <summary>Stops every program, even if one throws. Proxies are killed without a drain.</summary>
    public async ValueTask DisposeAsync()
    {
        using (_folder)
        {
            await _running.DisposeAsync();
        }
    }
}
