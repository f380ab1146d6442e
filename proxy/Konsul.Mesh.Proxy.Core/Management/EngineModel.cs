using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>A snapshot and its runtime state, published by one reference swap.</summary>
internal sealed record EngineModel(
    ProxySnapshot Snapshot, ImmutableDictionary<string, RoutedCluster> Clusters, ImmutableDictionary<string, ListenerState> Listeners)
{
    public static EngineModel Empty { get; } = new(
        ProxySnapshot.Empty, ImmutableDictionary<string, RoutedCluster>.Empty, ImmutableDictionary<string, ListenerState>.Empty);

    /// <param name="host">Normalised.</param>
    public RoutedCluster? Route(string host) =>
        Snapshot.FindRoute(host) is { } route && Clusters.TryGetValue(route.Cluster, out var cluster) ? cluster : null;
}
