using System.Collections.Immutable;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>
/// A registration from a host without a node agent, through konsulctl or a sidecar's agent API. It goes to that host's node, so that
/// equal IDs on two hosts are two instances. The leader runs its checks.
/// </summary>
internal static class HostRegistration
{
    /// <returns>False if the registration belongs on the server's node after all.</returns>
    /// <exception cref="ApiException">409: the node has an agent.</exception>
    public static async Task<bool> TryRegisterAsync(ApiContext context, ReplicatedState state, ServiceRequest body, string datacenter)
    {
        var name = CallerNode.Of(context, state.NodeName);
        if (name == state.NodeName)
            return false;
        if (Names.CheckName(name) is { } reason)
            throw ApiException.BadRequest($"Invalid {RegistrationVersion.NodeHeader} header: {reason}");
        var (services, checks) = RegistrationTranslator.Translate(body, name, context.Namespace);
        await state.BarrierAsync(context.Aborted);
        var view = state.View;
        var known = view.Catalog.Node(name);
        if (AgentNodes.Is(known))
            throw new ApiException(409, $"Node \"{name}\" has an agent; send the registration to that agent");
        if (KubernetesCatalog.IsPod(known) || (known is not null && !WorkloadNodes.Is(known) && !CallerNode.IsSidecar(context)))
            return false;

        var node = known is not null && !context.Access.IsChecked
            ? known
            : WorkloadPlacement.NewNode(name, AddressOf(context, services[0]), datacenter);
        var register = new Register
        {
            Node = node,
            SkipNodeUpdate = known is not null,
            Services = [.. services.Select(s => WorkloadPlacement.WithPort(view, s))],
            Checks = [.. checks.Select(c => FromOutside(c, services, node))],
            ReplaceChecks = context.Query.Has("replace-existing-checks"),
            KeepCheckStatus = true,
        };

        // Nothing runs the checks of a node from the catalog API. A server runs those of its own node, loopback included.
        var isServer = view.Cluster.Servers.Any(server => server.Name == name);
        var isExternal = known is not null && !isServer && !WorkloadNodes.Is(known);
        var needsLoopback = !isServer && register.Checks.Any(c => !RemoteCheckPolicy.CanRun(c, known ?? node));
        if (checks.Any(c => isExternal || c.Type == CheckKind.Script) || (needsLoopback && CallerNode.IsThisHost(context)))
        {
            context.Warn($"The instance goes to node {state.NodeName}, because its checks cannot run on {name}; use konsul-proxy agent");
            return false;
        }

        if (known is not null && known.Address != node.Address && services[0].Address.Length == 0)
            context.Warn($"The instance has the address of this request, {node.Address}, not that of its node; set Address to choose");
        if (needsLoopback)
            context.Warn("A server cannot reach this host's loopback address, so the check will not run; use konsul-proxy agent");
        var sameHost = CallerNode.IsThisHost(context) ? state.NodeName : null;
        await state.WriteAsync(
            context.Access, register, context.Aborted, (now, c) => new Batch { Commands = [.. Superseded(now, services[0], sameHost), c] });
        context.Http.Response.Headers[RegistrationVersion.NodeHeader] = name;
        await context.EmptyAsync();
        return true;
    }

    private static string AddressOf(ApiContext context, ServiceInstance service) => context.Http.Connection.RemoteIpAddress switch
    {
        null => service.Address.Length > 0 ? service.Address : "127.0.0.1",
        { IsIPv4MappedToIPv6: true } mapped => mapped.MapToIPv4().ToString(),
        var peer => peer.ToString(),
    };

    /// <summary>The default check of a sidecar without an address targets loopback, which the leader reaches at the node's.</summary>
    private static HealthCheck FromOutside(HealthCheck check, ImmutableArray<ServiceInstance> services, Node node) =>
        services is [_, { Address.Length: 0 } sidecar] && check.ServiceId == sidecar.Id
        && TargetAddress.TryParse(check.Definition.Tcp, out var target) && target == new TargetAddress("127.0.0.1", sidecar.Port)
            ? check with { Definition = check.Definition with { Tcp = (target with { Host = node.Address }).ToString() } }
            : check;

    /// <summary>The same instance on a server's node, where an earlier release registered it.</summary>
    /// <param name="sameHost">A node on the caller's machine, where an instance needs no address to be the same.</param>
    private static IEnumerable<Deregister> Superseded(StateView view, ServiceInstance service, string? sameHost) =>
        from node in view.Cluster.Servers.Select(s => s.Name).Distinct()
        let old = view.Catalog.Instance(node, service.Id)
        where old is not null && node != service.Node && (old.Address.Length > 0 || node == sameHost)
            && (old.QualifiedName, old.Address, old.Port) == (service.QualifiedName, service.Address, service.Port)
        select new Deregister { Node = node, ServiceIds = [.. SidecarTranslator.WithSidecar(view.Catalog, node, service.Id)] };
}
