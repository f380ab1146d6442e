using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>
/// Replaces the configuration in force by a snapshot, all or nothing, while traffic flows. There are four phases, always in this order.
/// <list type="number">
/// <item><b>Plan</b> compiles the snapshot, and may reject it. It changes nothing that traffic can see.</item>
/// <item><b>Bind</b> opens the new ports. It follows the plan because it has effects, and it is the last phase that can fail: it then
/// closes what it has opened.</item>
/// <item><b>Publish</b> makes the plan visible. It cannot fail, and publishes each thing before whatever leads traffic to it.</item>
/// <item><b>Retire</b> closes what is gone. It comes last so that a call always finds the old object or the new one: make before
/// break.</item>
/// </list>
/// Not thread-safe: the caller holds the <see cref="ConfigurationLock"/>.
/// </summary>
internal sealed class SnapshotApplier(EngineParts parts, DataPaths paths, ListenerSet listeners)
{
    private readonly GatewayCompiler _gateway = new(parts.Context.Options, parts.Gateway.Files);

    /// <summary>Consulted before a transparent proxy looks up a destination.</summary>
    public IServiceLoader? ServiceLoader { get; set; }

    /// <returns>Null on success, otherwise why the snapshot was rejected.</returns>
    public string? Apply(ProxySnapshot next)
    {
        var old = parts.Model.Current;
        var (plan, invalid) = Plan(old, next);
        if (plan is null)
        {
            return invalid;
        }

        var (bound, unbound) = Bind(old, plan);
        if (bound is null)
        {
            return unbound;
        }

        Publish(old, plan, bound);
        Retire(old, plan, bound);
        parts.Context.Metrics.Snapshot.Version.Set((long)next.Version);
        return null;
    }

    /// <summary>Any port but that of an exposed path rejects the snapshot if it cannot be bound.</summary>
    public static IEnumerable<SettingError> FindUnboundPorts(EngineModel model) =>
        from path in model.Snapshot.Inbound?.Exposed ?? []
        where !model.Listeners.Values.Any(l => l.Address.Port == path.ListenerPort && !l.Model.Exposed.IsEmpty)
        select new SettingError(SettingError.Port, $"the ListenerPort {path.ListenerPort} of an exposed path", "The port cannot be bound.");

    private (SnapshotPlan? Plan, string? Refusal) Plan(EngineModel old, ProxySnapshot next)
    {
        var clusters = parts.Clusters.Compiler.Next(old, next);
        var (gatewayPorts, gatewayRefusal) = _gateway.Compile(next, clusters);
        if (gatewayPorts is null)
        {
            return (null, gatewayRefusal);
        }

        var appPorts = PlanAppPorts(old, next);
        var capture = CaptureModel.Of(next, clusters, parts.Clusters.DirectInstances, ServiceLoader);
        var acceptsPeers = parts.Context.Options.AcceptsPeers;
        var (wanted, listenerRefusal) = ListenerPlan.Of(next, clusters, gatewayPorts, capture, appPorts, acceptsPeers);
        if (wanted is null)
        {
            return (null, listenerRefusal);
        }

        var routeRefusal = RouteTableCompiler.Compile(old.Snapshot, next, clusters, out var routes);
        if (routeRefusal is not null)
        {
            return (null, routeRefusal);
        }

        return (new SnapshotPlan(next, clusters, routes, wanted, [.. gatewayPorts.Select(port => port.Model)], capture), null);
    }

    /// <returns>Null outside of pods.</returns>
    private AppPorts? PlanAppPorts(EngineModel old, ProxySnapshot next)
    {
        if (next.Inbound is not { IsPod: true } pod)
        {
            return null;
        }

        var previous = old.Listeners.Values.Select(listener => listener.Model.Ports).FirstOrDefault(ports => ports is not null);
        return new AppPorts(pod, previous, parts.Context.Time);
    }

    /// <summary>Clients of a new port wait in its backlog until it is published.</summary>
    private (BoundListeners? Bound, string? Refusal) Bind(EngineModel old, SnapshotPlan plan)
    {
        var (byKey, refusal) = listeners.Bind(plan.Listeners, old.Listeners, out var models);
        return byKey is null ? (null, refusal) : (new BoundListeners(byKey, models), null);
    }

    private void Publish(EngineModel old, SnapshotPlan plan, BoundListeners bound)
    {
        var next = plan.Snapshot;

        // Upstreams come first, so that a route never leads to a cluster that lacks its endpoints.
        paths.App.ConnectTimeout = next.Inbound is { ConnectTimeout.Ticks: > 0 } inbound
            ? inbound.ConnectTimeout
            : parts.Context.Options.LocalConnectTimeout;
        parts.Clusters.Compiler.Update(plan.Clusters, old, next);
        RouteTableCompiler.Publish(plan.Routes, plan.Clusters);
        parts.Clusters.DirectInstances.Publish(next);

        // Intentions refer to the trusted roots and to the JWT providers, so they follow both.
        parts.Identity.UseBundle(next.TrustBundle);
        parts.Identity.Peerings.Publish(next.TrustBundle.Peers, next.Exports);
        PublishTokenProviders(next);
        parts.RateLimits.Publish(next);
        parts.Concurrency.Publish(next.Inbound);
        parts.Reporting.Publish(next);
        parts.Tracer?.Start(next.Service, parts.Context.Options.InstanceId);
        parts.Authorization.Publish(next);

        // Listeners come last, so that the first connection to a new one meets all of its policies.
        foreach (var (listener, model) in bound.Models)
        {
            listener.Model = model;
        }

        paths.InProcess.Publish(next, plan.Capture);
        parts.Model.Current = new EngineModel(next, plan.Clusters, bound.ByKey);
        foreach (var (listener, model) in bound.Models)
        {
            listener.Start(paths.HandlerOf(model));
        }
    }

    private void PublishTokenProviders(ProxySnapshot next)
    {
        var ofLinkedServices = next.OutsideIntentions.Values.SelectMany(intentions => intentions.TokenProviders);
        var ofGateway = next.Gateway?.TokenProviders ?? [];
        parts.Tokens.Use(next.Intentions.TokenProviders, ofLinkedServices.Concat(ofGateway));
    }

    /// <summary>The reverse of publication: listeners go first, and then what they led to.</summary>
    private void Retire(EngineModel old, SnapshotPlan plan, BoundListeners bound)
    {
        foreach (var gone in old.Listeners.Values.Except(bound.ByKey.Values))
        {
            var successor = bound.ByKey.Values.FirstOrDefault(l => l.Address.Port == gone.Address.Port && l.Model.Name == gone.Model.Name);
            gone.Retire(successor);
        }

        ClusterCompiler.Retire(plan.Clusters, old);
        paths.RetireAppPorts(plan.Snapshot, [.. bound.Models.Select(listener => listener.Model)]);
        parts.Gateway.RetireFiles(plan.Snapshot, plan.GatewayPorts);
    }

    /// <param name="Routes">By cluster; null if no route has changed.</param>
    private sealed record SnapshotPlan(
        ProxySnapshot Snapshot,
        ImmutableDictionary<string, RoutedCluster> Clusters,
        Dictionary<string, RouteTableModel>? Routes,
        ListenerPlan Listeners,
        IReadOnlyList<ListenerModel> GatewayPorts,
        CaptureModel? Capture);

    /// <param name="Models">Each listener with the model that it gets on publication.</param>
    private sealed record BoundListeners(
        ImmutableDictionary<string, ListenerState> ByKey, List<(ListenerState Listener, ListenerModel Model)> Models);
}
