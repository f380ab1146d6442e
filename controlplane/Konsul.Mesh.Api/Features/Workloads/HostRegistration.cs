using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>
/// A registration from a host without a node agent, through konsulctl or a sidecar's agent API. It goes to that host's node, so that
/// equal IDs on two hosts are two instances. The leader runs its checks.
/// </summary>
internal static class HostRegistration
{
    /// <summary>The caller's node; null for the server's own, which includes callers on the server's machine.</summary>
    public static string? NodeOf(ApiContext context, string ownNode)
    {
        var named = context.Http.Request.Headers[RegistrationVersion.NodeHeader].ToString();
        var connection = context.Http.Connection;
        var isLocal = connection.RemoteIpAddress is not { } peer || IPAddress.IsLoopback(peer) || peer.Equals(connection.LocalIpAddress);
        return named.Length == 0 || named == ownNode || (isLocal && named == Names.OfHost(Environment.MachineName)) ? null : named;
    }

    /// <returns>False if the registration belongs on the server's node after all.</returns>
    /// <exception cref="ApiException">409: the node has an agent.</exception>
    public static async Task<bool> TryRegisterAsync(ApiContext context, ReplicatedState state, ServiceRequest body, string datacenter)
    {
        if (NodeOf(context, state.NodeName) is not { } name)
            return false;
        if (Names.CheckName(name) is { } reason)
            throw ApiException.BadRequest($"Invalid {RegistrationVersion.NodeHeader} header: {reason}");
        var (services, checks) = RegistrationTranslator.Translate(body, name, context.Namespace);
        await state.BarrierAsync(context.Aborted).ConfigureAwait(false);
        var view = state.View;
        var known = view.Catalog.Node(name);
        if (AgentNodes.Is(known))
            throw new ApiException(409, $"Node \"{name}\" has an agent; send the registration to that agent");
        if ((known is not null && !WorkloadChecks.IsWorkloadNode(known)) || checks.Any(c => c.Type == CheckKind.Script))
            return false;

        var node = known ?? WorkloadPlacement.NewNode(name, AddressOf(context, services[0]), datacenter);
        var register = new Register
        {
            Node = node,
            SkipNodeUpdate = known is not null,
            Services = [.. services.Select(s => WorkloadPlacement.WithPort(view, s))],
            Checks = [.. checks.Select(c => FromOutside(c, services, node))],
            ReplaceChecks = context.Query.Has("replace-existing-checks"),
            KeepCheckStatus = true,
        };
        CatalogPermissions.RequireEntries(context.Access, view.Catalog, register);
        if (register.Checks.Any(c => !RemoteCheckPolicy.CanRun(c, node)))
            context.Warn("A server cannot reach this host's loopback address, so the check will not run; use konsul-proxy agent");
        await state.ProposeAsync(new Batch { Commands = [.. Superseded(view, services[0]), register] }, context.Aborted)
            .ConfigureAwait(false);
        context.Http.Response.Headers[RegistrationVersion.NodeHeader] = name;
        await context.EmptyAsync().ConfigureAwait(false);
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

    /// <summary>The same instance on a server's node, where 0.1.0 registered it.</summary>
    private static IEnumerable<Deregister> Superseded(StateView view, ServiceInstance service) =>
        from node in view.Cluster.Servers.Select(s => s.Name).Distinct()
        let old = view.Catalog.Instance(node, service.Id)
        where old is { Address.Length: > 0 }
            && (old.QualifiedName, old.Address, old.Port) == (service.QualifiedName, service.Address, service.Port)
        select new Deregister { Node = node, ServiceIds = [.. SidecarTranslator.WithSidecar(view.Catalog, node, service.Id)] };
}
