using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>Copies the engine's runtime state into descriptions.</summary>
internal static class EngineDescriber
{
    public static EngineDescription Describe(
        EngineModel model, WorkloadIdentity? identity, int inboundConnections, bool draining, TimeProvider time)
    {
        return new EngineDescription(
            model.Snapshot.Version,
            model.Snapshot.Service,
            draining,
            identity?.Id.ToString() ?? "",
            identity?.NotAfter,
            inboundConnections,
            Listeners(model),
            [.. model.Clusters.Values.Select(c => Describe(c, time)).OrderBy(c => c.Name, StringComparer.Ordinal)]);
    }

    public static IReadOnlyList<ListenerDescription> Listeners(EngineModel model) =>
        [.. model.Listeners.Values.Select(Describe).OrderBy(l => l.Name, StringComparer.Ordinal)];

    public static ClusterDescription Unloaded(Cluster config, IEnumerable<Endpoint> endpoints, string node) => Describe(
        config,
        from e in endpoints
        where e.IsSilent || e.IsHeld || !(e.IsDirectOnly || e.IsForOtherNode(node))
        select new EndpointDescription(e.Id, e.Address, e.Port, e.Weight, 0, 0, 0)
        {
            Health = e.IsSilent ? "silent" : e.IsHeld ? "held" : "ok",
            Region = e.Region,
            Zone = e.Zone,
        });

    private static ListenerDescription Describe(ListenerState listener)
    {
        var model = listener.Model;
        return new ListenerDescription(
            model.Name, listener.Address.ToString(), listener.Address.Port, Text(model.Protocol), model.Cluster?.Model.Config.Name ?? "",
            listener.OpenConnections, listener.Accepted, listener.Refused);
    }

    private static ClusterDescription Describe(ClusterState cluster, TimeProvider time)
    {
        var model = cluster.Model;
        var held = cluster.Held?.Cluster.Model.Endpoints.Select(e => Describe(e, time) with { Health = "held" }) ?? [];
        return Describe(model.Config, model.Endpoints.Select(e => Describe(e, time)).Concat(held)) with
        {
            Panic = model.Panic,
            Requests = cluster.ActiveCircuit?.Requests ?? 0,
            Waiting = cluster.ActiveCircuit?.Waiting ?? 0,
            Connections = cluster.ActiveCircuit?.Connections ?? 0,
        };
    }

    private static ClusterDescription Describe(Cluster config, IEnumerable<EndpointDescription> endpoints) =>
        new(config.Name, config.Service, config.Datacenter, Text(config.Protocol), config.Sni, config.Identity.ToString(), [.. endpoints])
        {
            Balancing = BalancingNames.Of(config.Balancing.Algorithm),
        };

    private static EndpointDescription Describe(EndpointState state, TimeProvider time) => new(
        state.Endpoint.Id, state.Endpoint.Address, state.Endpoint.Port, state.Load.Weight,
        state.Load.Estimate(time.GetTimestamp()) * 1000 / time.TimestampFrequency, state.Load.Pending, state.Health.ConnectFailures)
    {
        Health = state.Health.ReasonToAvoid(time.GetTimestamp())
            ?? (state.Health.IsOnProbation ? "on probation" : state.Endpoint.IsSilent ? "silent" : "ok"),
        Region = state.Endpoint.Region,
        Zone = state.Endpoint.Zone,
    };

    private static string Text(ServiceProtocol protocol) => protocol.ToString().ToLowerInvariant();
}
