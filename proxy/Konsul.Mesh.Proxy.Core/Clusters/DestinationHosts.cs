using System.Collections.Concurrent;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>On a terminating gateway, gives each host that callers ask for a cluster of its own, if its Destination contains it.</summary>
/// <param name="current">The published cluster of a name. A peer's connection may outlive the one that it began with.</param>
/// <param name="create">Takes the Destination's cluster as the parent.</param>
/// <param name="room">The clusters that the memory limit allows.</param>
internal sealed class DestinationHosts(Func<string, ClusterState?> current, Func<Cluster, ClusterState, ClusterState> create, long room)
{
    /// <summary>Callers choose the hosts of a wildcard or range, so the oldest cluster makes room. Its calls finish.</summary>
    public const int MaxHosts = 1024;

    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<(string Cluster, string Host), Entry> _hosts = new();
    private long _created;

    public IEnumerable<ClusterState> Clusters => _hosts.Select(host => host.Value.Cluster);

    public DestinationModel? DestinationOf(ClusterState cluster) => current(cluster.Model.Config.Name)?.Model.Config.Destination;

    /// <param name="host">Normalized, and untrusted.</param>
    /// <returns>Null if the Destination does not contain it.</returns>
    public ClusterState? Find(ClusterState cluster, string? host)
    {
        if (current(cluster.Model.Config.Name) is not { Model.Config: { Destination: { } destination } config } parent
            || host is null || !destination.Contains(host))
        {
            return null;
        }

        var key = (config.Name, host);
        if (_hosts.TryGetValue(key, out var entry) && IsCurrent(entry)) return entry.Cluster;
        lock (_lock)
        {
            if (_hosts.TryGetValue(key, out entry) && IsCurrent(entry)) return entry.Cluster;
            Remove(entry is null && _hosts.Count >= Math.Min(MaxHosts, room) ? _hosts.MinBy(h => h.Value.Number).Key : key);
            var own = config with
            {
                Name = $"{host}@{config.Name}",
                Destination = null,
                HealthCheck = null,
                Balancing = Balancing.Default,
                Outside = (config.Outside ?? new()) with { IsRemoteOnly = true },
            };
            var created = create(own, parent);
            created.Update(own, [new Endpoint(host, host, destination.Port, 1)]);
            _hosts[key] = new Entry(created, config, _created++);
            return created;
        }
    }

    /// <summary>Whether the cluster is from <see cref="Find"/>, and its host has left the Destination.</summary>
    public bool IsWithdrawn(ClusterState? cluster) =>
        cluster is { Parent: { } parent, Model.Source: [var host] }
        && !(DestinationOf(parent) is { } destination && destination.Port == host.Port && destination.Contains(host.Address));

    /// <summary>Retires the clusters of Destinations that have changed.</summary>
    public void Sweep()
    {
        lock (_lock)
        {
            foreach (var (key, _) in _hosts.Where(host => !IsCurrent(host.Value))) Remove(key);
        }
    }

    private bool IsCurrent(Entry entry) => ReferenceEquals(current(entry.ParentConfig.Name)?.Model.Config, entry.ParentConfig);

    private void Remove((string, string) key)
    {
        if (_hosts.TryRemove(key, out var entry)) entry.Cluster.Retire();
    }

    private sealed record Entry(ClusterState Cluster, Cluster ParentConfig, long Number);
}
