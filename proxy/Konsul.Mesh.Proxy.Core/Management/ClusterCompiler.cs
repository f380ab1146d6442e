using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>Updates clusters from one snapshot to the next. An unchanged cluster costs one reference comparison.</summary>
internal sealed class ClusterCompiler(Func<Cluster, ProxySnapshot, RoutedCluster> create, HeldClusters held)
{
    public ImmutableDictionary<string, RoutedCluster> Next(EngineModel old, ProxySnapshot next)
    {
        if (ReferenceEquals(old.Snapshot.Clusters, next.Clusters))
        {
            return old.Clusters;
        }

        var clusters = old.Clusters.ToBuilder();
        foreach (var (name, config) in next.Clusters)
        {
            if (!clusters.ContainsKey(name))
            {
                clusters[name] = create(config, next);
            }
        }

        clusters.RemoveRange(old.Clusters.Keys.Where(name => !next.Clusters.ContainsKey(name)));
        return clusters.ToImmutable();
    }

    /// <summary>Brings the live objects up to date, once the snapshot is accepted.</summary>
    public void Update(ImmutableDictionary<string, RoutedCluster> clusters, EngineModel old, ProxySnapshot next)
    {
        if (ReferenceEquals(old.Snapshot.Clusters, next.Clusters) && ReferenceEquals(old.Snapshot.Endpoints, next.Endpoints)
            && ReferenceEquals(old.Snapshot.EmptyReasons, next.EmptyReasons) && PlaceOf(old.Snapshot) == PlaceOf(next))
        {
            return;
        }

        // A mesh gateway's callers are peers and other datacenters, which take no part in a trial.
        var hasTrials = next.Gateway is not { Port: > 0 };
        var own = PlaceOf(next);
        foreach (var (name, state) in clusters)
        {
            var config = next.Clusters[name];
            var endpoints = next.Endpoints.GetValueOrDefault(name) is { IsDefault: false } known ? known : [];
            var isChanged = state.Model.Source != endpoints || state.Model.Config != config || PlaceOf(old.Snapshot) != own;
            state.Failover = config.Failover.IsEmpty
                ? []
                : [.. config.Failover.Where(other => other != name).Select(other => clusters.GetValueOrDefault(other))
                    .OfType<RoutedCluster>()];

            // In this order, a call that waits for an endpoint finds either a reason to go on waiting or the endpoint.
            state.Update(config, endpoints, own);
            if (isChanged)
            {
                held.Update(state, config, endpoints, own, hasTrials);
            }

            state.EmptyReason = next.EmptyReasons.GetValueOrDefault(name, "");
        }
    }

    /// <summary>Retires removed clusters, once nothing routes to them.</summary>
    public static void Retire(ImmutableDictionary<string, RoutedCluster> clusters, EngineModel old)
    {
        if (ReferenceEquals(clusters, old.Clusters))
        {
            return;
        }

        foreach (var (name, state) in old.Clusters)
        {
            if (!clusters.ContainsKey(name))
            {
                state.Retire();
            }
        }
    }

    private static Place PlaceOf(ProxySnapshot snapshot) => snapshot.Inbound?.Place ?? snapshot.Gateway?.Place ?? Place.Unknown;
}
