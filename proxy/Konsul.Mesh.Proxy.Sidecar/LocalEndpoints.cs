using System.Net;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Control.AgentApi;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Sidecar.AppUsers;
using Konsul.Mesh.Proxy.Sidecar.Health;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Restart;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>The proxy's own HTTP endpoints: admin, agent and health.</summary>
internal sealed class LocalEndpoints : IAsyncDisposable
{
    private static readonly int[] AnyPort = [0];

    private readonly SidecarOptions _options;
    private readonly AgentEndpoint _agent;
    private readonly AgentEndpoint? _privateAgent;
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
        RequestDelegate handler = options.Limits.LocalClients is { } guard
            ? http => GuardAsync(http, guard, frontend.HandleAsync)
            : frontend.HandleAsync;
        _agent = new AgentEndpoint(options.AgentAddress, handler, context.Logging);
        if (options.AppUser is { } user)
        {
            var privateAddress = options.AgentAddress with { Host = new UserRedirect(user.Id).Address.ToString() };
            _privateAgent = new AgentEndpoint(privateAddress, handler, context.Logging);
        }

        _health = new HealthEndpoint(host, options, state.WriteLivenessAsync, state.Serving, context.Time);
    }

    public AdminEndpoint Admin { get; }

    /// <summary>The ports must be bound or inherited by now.</summary>
    public static ControlPorts ControlPortsOf(HotRestart ports)
    {
        InheritableListener[] control = [ports.AdminPort, ports.AgentPort, ports.PrivateAgentPort];
        return new([.. control.Select(port => port.Socket?.LocalEndPoint).OfType<IPEndPoint>()], LocalCallers.ForwardedSource);
    }

    public async Task StartAsync(HotRestart ports, CancellationToken cancellation)
    {
        ports.AdminPort.FallbackPorts = _options.AdminMayMove ? AnyPort : [];
        ports.AgentPort.FallbackPorts = _options.AgentMayMove ? AnyPort : [];
        ports.PrivateAgentPort.FallbackPorts = ports.AgentPort.FallbackPorts;
        await Admin.StartAsync(cancellation, ports.AdminPort);
        await _agent.StartAsync(ports.AgentPort);
        await (_privateAgent?.StartAsync(ports.PrivateAgentPort) ?? Task.CompletedTask);
        await _health.StartAsync(ports.HealthPort);
    }

    public async ValueTask DisposeAsync()
    {
        await _health.DisposeAsync();
        await (_privateAgent?.DisposeAsync() ?? default);
        await _agent.DisposeAsync();
        await Admin.DisposeAsync();
    }

    /// <summary>Asks the guard at a connection's first request, and remembers that it was admitted.</summary>
    private static Task GuardAsync(HttpContext http, ILocalClientGuard guard, RequestDelegate next)
    {
        var admitted = http.Features.GetRequiredFeature<IConnectionItemsFeature>().Items;
        if (!admitted.ContainsKey(guard))
        {
            var socket = http.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket;
            var (client, local) = ((IPEndPoint)socket.RemoteEndPoint!, (IPEndPoint)socket.LocalEndPoint!);
            if (guard.Refusal(client, local, OriginalDestination.OfSocket(socket)) is { } refusal)
            {
                http.Response.Headers[ApiErrorHeaders.Code] = ApiErrorCode.PermissionDenied;
                http.Response.Headers.Connection = "close";
                return PlainResponse.WriteAsync(http, StatusCodes.Status403Forbidden, refusal + "\n");
            }

            admitted[guard] = true;
        }

        return next(http);
    }
}
