using System.Net;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Control.AgentApi;
using Konsul.Mesh.Proxy.Sidecar.Health;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Restart;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>The proxy's own HTTP endpoints: admin, agent and health.</summary>
internal sealed class LocalEndpoints : IAsyncDisposable
{
    private readonly SidecarOptions _options;
    private readonly AgentEndpoint _agent;
    private readonly HealthEndpoint _health;

    public LocalEndpoints(ProgramContext context, SidecarOptions options, ServerPool servers, SidecarState state, ILogger log)
    {
        _options = options;
        var browsers = new BrowserGuard([.. options.AllowedHosts, options.AdminAddress.Host, options.AgentAddress.Host]);
        var host = context.Admin(options.AdminAddress, options.DrainTimeout);
        Admin = new AdminEndpoint(host with { Access = options.AdminAccess, Browsers = browsers });
        Admin.MapGet("/healthz", state.WriteLivenessAsync);
        Admin.MapGet("/health", state.WriteLivenessAsync);
        var reads = new ResumableReads(servers, lease: null, context.Time);
        var relay = new AgentRelay(servers, reads, options.Lending, log)
        {
            HoldsToken = () => servers.Credential.Secret is not null,
            NodeHeaders =
            [
                (RegistrationVersion.NodeHeader, options.PodAppNode ?? options.HostNode),
                (RelayScope.Header, options is { Service: null, Node: "" } ? RelayScope.Host : RelayScope.Node),
            ],
        };
        var frontend = new AgentFrontend(servers, () => state.Discovery.Connected, browsers, relay.HandleAsync);
        _agent = new AgentEndpoint(options.AgentAddress, frontend.HandleAsync, context.Logging);
        _health = new HealthEndpoint(host, options, state.WriteLivenessAsync, state.Serving, context.Time);
    }

    public AdminEndpoint Admin { get; }

    /// <summary>The ports must be bound or inherited by now.</summary>
    public static ControlPorts ControlPortsOf(HotRestart ports) =>
        new([(IPEndPoint)ports.AdminPort.EndPoint, (IPEndPoint)ports.AgentPort.EndPoint], LocalCallers.ForwardedSource);

    public async Task StartAsync(HotRestart ports, CancellationToken cancellation)
    {
        ports.AdminPort.MayMove = _options.AdminMayMove;
        ports.AgentPort.MayMove = _options.AgentMayMove;
        await Admin.StartAsync(cancellation, ports.AdminPort);
        await _agent.StartAsync(ports.AgentPort);
        await _health.StartAsync(ports.HealthPort);
    }

    public async ValueTask DisposeAsync()
    {
        await _health.DisposeAsync();
        await _agent.DisposeAsync();
        await Admin.DisposeAsync();
    }
}
