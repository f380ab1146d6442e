using System.Net;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>
/// Gets a member into the catalog, without which the servers sign no certificate for it. With <c>--service</c> it registers itself. With
/// <c>--sidecar-for</c> an operator or a scheduler registers it. On Kubernetes it waits for the controller to do so.
/// </summary>
internal sealed class CatalogPresence(
    SidecarOptions options, ProxyNode node, ServerConnection servers, SidecarState state, TimeProvider time, ILogger log)
{
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Registered => _registered.Task;

    /// <summary>Sets the node's proxy ID, and creates the state's registration if the member has its own. It needs no server.</summary>
    public async Task PrepareAsync(IDataPlane plane, MemberHooks hooks, CancellationToken cancellation)
    {
        if (options.Service is not { } service)
        {
            node.ProxyId = RegistrationBody.SidecarId(options.SidecarFor!);
            return;
        }

        if (service.IsCallerOnly)
        {
            log.LogInformation("{Service} has no {Option}, so it only calls others.", service.Name, options.Spelling["service-port"]);
        }

        var address = await FindAddressAsync(service, plane.Inbound, cancellation);
        address.Changed += servers.Pool.AbortAll;
        address.Changed += plane.Reconnect;
        var id = ServiceIds.Of(options, address.Current);
        node.ProxyId = ServiceIds.ProxyId(service, id);

        // Until this process serves, the one before it takes the traffic. A proxyless app serves without it.
        var proxyless = plane.CreateProbe(service, address);
        var isServedByAnother = hooks.HasPredecessor || proxyless is not null;
        var port = plane.Inbound?.Port ?? service.Gateway?.Listen.Port ?? 0;
        var registration = new SelfRegistration(service, id, address, port, servers.Api, time, log)
        {
            Unavailability = () => isServedByAnother && !state.Serving.IsCompleted ? null : state.Unavailability,
            Spelling = options.Spelling,
            AppUser = options.AppUser?.Name,
            MetricsAddress = hooks.MetricsAddress,
            OnRegistered = name =>
            {
                node.Node = name ?? node.Node;
                state.RetryNow();
            },
        };
        if (proxyless is not null)
        {
            registration.Probe = proxyless.CheckAsync;
        }
        else if (hooks.AppProblem is { } appProblem)
        {
            registration.Probe = (_, _, _) => Task.FromResult(appProblem());
        }
        else if (service is { IsCallerOnly: true, HttpCheck: null })
        {
            registration.Probe = (_, _, _) => Task.FromResult<string?>(null);
        }

        state.Watch(registration);
    }

    /// <summary>Registers, and keeps the registration alive until it is canceled.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        await servers.WaitForLoginAsync(cancellation);
        if (options.IsPod)
        {
            await new PodRegistration(servers.Api, time, log).WaitAsync(node.Node, node.ProxyId, cancellation);
        }

        var registration = state.Registration;
        var running = registration?.RunAsync(cancellation) ?? Task.Delay(Timeout.InfiniteTimeSpan, time, cancellation);
        await Task.WhenAny(registration?.Registered ?? Task.CompletedTask, running);
        _registered.TrySetResult();
        state.RetryNow();
        await running;
    }

    private async Task<HostAddress> FindAddressAsync(ServiceOptions service, IPEndPoint? inbound, CancellationToken cancellation)
    {
        var bound = inbound is not null && !DualStack.IsWildcard(inbound.Address) ? inbound.Address.ToString() : null;
        return (service.Address ?? bound) is { } configured
            ? HostAddress.Configured(configured)
            : HostAddress.Detected(await servers.FindLocalAddressAsync(cancellation), options.Servers);
    }
}
