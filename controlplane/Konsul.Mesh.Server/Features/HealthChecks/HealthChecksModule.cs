using Konsul.Mesh.Api.Features.Agent;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.HealthChecks;

/// <summary>Registers and runs the checks of this server's node, and on the leader those of failed servers.</summary>
internal sealed class HealthChecksModule(ServerContext server)
{
    private OrphanCheckRunner? _orphans;

    public WorkloadChecks Workloads { get; } = new();

    public HealthCheckService Local { get; } = server.Own(new HealthCheckService(
        server.State, server.State.NodeName, (check, _) => MayRun(server, check), server.Time, server.Parts.Random,
        server.Parts.Logging.Factory, runScripts: true));

    public void Map()
    {
        var (state, scripts) = (server.State, server.Settings.EnableScriptChecks);
        var ttl = new TtlRouter(
            state, node => node == state.NodeName ? Local.Ttl : _orphans?.TtlOf(node),
            (body, c) => server.CallPeersAsync(PeerCallKind.UpdateTtl, body, c));
        var scope = new AgentScope(state, Workloads);
        var registry = new WorkloadRegistry(state, server.Heartbeats, server.Datacenter, server.Time);
        server.PeerCalls.Add(PeerCallKind.UpdateTtl, ttl.OnCall);
        server.Map(
            new AgentServiceEndpoints(state, scope, registry, server.Queries, server.Datacenter, scripts),
            new AgentCheckEndpoints(state, scope, registry, ttl, scripts),
            new AgentHealthEndpoints(state, scope, server.Datacenter),
            new MaintenanceEndpoints(state, scope));
    }

    public OrphanCheckRunner Open() => _orphans = server.Own(new OrphanCheckRunner(
        server.State, new ServerNodes(server.Identity.IsServerNode), Workloads, () => server.Peers!.Alive(AutopilotPlan.DeadAfter),
        node => new(server.State, node, RemoteCheckPolicy.CanRun, server.Time, server.Parts.Random, server.Parts.Logging.Factory),
        AutopilotPlan.DeadAfter, server.Time, server.Logger<OrphanCheckRunner>()));

    private static bool MayRun(ServerContext server, HealthCheck check) => check.Type != CheckKind.Script
        || server.Settings.EnableScriptChecks || server.Parts.Declared().Checks.Any(c => c.CheckId == check.CheckId);
}
