using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.Mapping;
using ResourceType = Konsul.Mesh.Wire.V1.ResourceType;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>Everything that a proxy has received, and the snapshot of the part that it uses. Immutable.</summary>
public sealed record ProxyConfiguration
{
    public static ProxyConfiguration Empty { get; } = new();

    public ProxySnapshot Snapshot { get; private init; } = ProxySnapshot.Empty;

    /// <summary>Null unless the proxy is transparent and its server supports the directory.</summary>
    public ServiceDirectory? Directory { get; internal init; }

    /// <summary>The names of the config entry revisions that the proxy has applied, newest first.</summary>
    public ImmutableArray<string> Revisions { get; internal init; } = [];

    public ConfigurationBudget Budget { get; internal init; } = ConfigurationBudget.Unlimited;

    internal ResourceStore Resources { get; init; } = ResourceStore.None;

    /// <summary>Of all that it holds, if there is a budget.</summary>
    internal Footprint Footprint => !Budget.IsLimited ? default : Loaded.Values.Aggregate(
        Resources.Footprint + new Footprint(Directory?.Bytes ?? 0, 0), (sum, service) => sum + service.Resources.Footprint);

    /// <summary>The services of the directory that it has no room for, to hold or to load.</summary>
    internal IEnumerable<Shortfall> DirectoryShortfalls =>
        Loaded.Values.Select(service => service.Refused?.Shortfall).OfType<Shortfall>().Concat(
            from entry in Directory?.Withheld ?? []
            where !Loaded.ContainsKey(entry.Service)
            select WithheldEntry.ShortfallOf(entry));

    /// <summary>The services that the app has called, and whose calls fail because they do not fit.</summary>
    public IEnumerable<SettingError> UnloadableServices =>
        from service in Loaded
        where service.Value is { Refused: not null, IsUsable: false }
        select new SettingError(SettingError.Memory, $"the configuration of {service.Key}", service.Value.Error!)
        {
            Service = service.Key,
            FailsCalls = true,
        };

    /// <summary>The services of the directory that the app has called.</summary>
    internal ImmutableHashSet<string> Called { get; init; } = [];

    internal ImmutableSortedDictionary<string, LoadedService> Loaded { get; private init; } =
        ImmutableSortedDictionary.Create<string, LoadedService>(StringComparer.Ordinal);

    internal bool NeedsDirectory =>
        Resources.TryModel<ListenerResource>(ResourceType.Listener, ResourceNames.Inbound, out var inbound) && inbound.UsesDirectory;

    /// <summary>The routes of the services that are not loaded.</summary>
    public IEnumerable<Route> UnloadedRoutes => Unloaded.SelectMany(entry => Decode(entry).Models<Route>(ResourceType.Route))
        .Where(route => !Snapshot.Routes.ContainsKey(route.Name)).Select(route => route.Model);

    private IEnumerable<V1.DirectoryEntry> Unloaded => Directory?.Entries.Where(entry => !Loaded.ContainsKey(entry.Service)) ?? [];

    /// <summary>The clusters that are not in the snapshot. Each is decoded when asked for, so that a listing never holds all.</summary>
    public IEnumerable<(string Name, Func<ClusterResources> Read)> UnloadedClusters() =>
        Unloaded.SelectMany(entry => Decode(entry).Models<Cluster>(ResourceType.Cluster)
                .Select(cluster => (cluster.Name, Entry: entry, IsOwn: cluster.Model.Service == entry.Service)))
            .Where(c => !Snapshot.Clusters.ContainsKey(c.Name)).OrderByDescending(c => c.IsOwn).DistinctBy(c => c.Name)
            .Select(c => (c.Name, (Func<ClusterResources>)(() => Read(Decode(c.Entry), c.Name))));

    /// <summary>Brings the loaded services and the snapshot up to date. The cost follows what is loaded, not the directory.</summary>
    internal ProxyConfiguration Assemble(ProxyConfiguration previous)
    {
        var loaded = Directory is null ? Loaded.Clear() : Load(Directory);
        return loaded == Loaded && ReferenceEquals(Resources, previous.Resources) ? this : this with
        {
            Loaded = loaded,
            Called = Called.Except(Called.Where(service => !loaded.ContainsKey(service))),
            Snapshot = SnapshotAssembler.Assemble(Snapshot, Resources.Merge([.. loaded.Select(s => (s.Key, s.Value.Resources))])),
        };
    }

    private ResourceStore Decode(V1.DirectoryEntry entry) => LoadedService.Decode(entry, null, Budget, Footprint).Resources;

    private static ClusterResources Read(ResourceStore store, string name) => new(
        (Cluster)store.Of(ResourceType.Cluster)[name].Model, store.Endpoints.GetValueOrDefault(name, []),
        store.Of(ResourceType.RouteTable).GetValueOrDefault(name)?.Model as RouteTable);

    private static IEnumerable<string> ServicesOf(ResourceStore store) =>
        store.Models<Cluster>(ResourceType.Cluster).Select(cluster => cluster.Model.Service);

    /// <summary>A cluster in the snapshot captures its service's addresses, so that service is loaded too, with its routes.</summary>
    private ImmutableSortedDictionary<string, LoadedService> Load(ServiceDirectory directory)
    {
        var (loaded, found) = (Loaded, new HashSet<string>(StringComparer.Ordinal));
        List<string> wanted = [.. Called, .. directory.Preloaded, .. ServicesOf(Resources)];
        var held = Footprint;
        for (var i = 0; i < wanted.Count; i++)
        {
            if (directory.Find(wanted[i]) is { } entry && found.Add(entry.Service))
            {
                var previous = loaded.GetValueOrDefault(entry.Service);
                var service = LoadedService.Decode(entry, previous, Budget, held);
                held = held.Without(previous?.Resources.Footprint.Total ?? 0) + service.Resources.Footprint;
                loaded = loaded.SetItem(entry.Service, service);
                wanted.AddRange(ServicesOf(service.Resources));
            }
        }

        return loaded.RemoveRange(Loaded.Keys.Where(service => !found.Contains(service)));
    }
}
