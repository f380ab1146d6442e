using System.Collections.Immutable;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;
using HashTableSize = Konsul.Mesh.Model.Snapshots.HashTableSize;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>A proxy's resources by type and name. Immutable, so a rejected update is rolled back by discarding the new store.</summary>
internal sealed record ResourceStore
{
    /// <summary>
    /// Most resources of one type; a stream that sends more is refused, so that a peer cannot grow the proxy without bound.
    /// </summary>
    public const int MaxPerType = 100_000;

    private ImmutableDictionary<ResourceType, ImmutableSortedDictionary<string, StoredResource>> _byType =
        ImmutableDictionary<ResourceType, ImmutableSortedDictionary<string, StoredResource>>.Empty;

    public static ResourceStore None { get; } = new();

    /// <summary>All endpoints by cluster. During resharding, a cluster keeps its old ones until all parts arrive.</summary>
    public ImmutableDictionary<string, ImmutableArray<Endpoint>> Endpoints { get; private init; } =
        ImmutableDictionary<string, ImmutableArray<Endpoint>>.Empty;

    /// <summary>By cluster; only those that have one.</summary>
    public ImmutableDictionary<string, string> EmptyReasons { get; private init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>Of its resources, and of what the proxy builds for its clusters. Zero without a memory limit.</summary>
    public Footprint Footprint { get; private init; }

    private long EndpointState { get; init; }

    public ImmutableSortedDictionary<string, StoredResource> Of(ResourceType type) =>
        _byType.GetValueOrDefault(type) ?? ImmutableSortedDictionary.Create<string, StoredResource>(StringComparer.Ordinal);

    public IEnumerable<(string Name, T Model)> Models<T>(ResourceType type) =>
        Of(type).Values.Select(held => (held.Name, (T)held.Model));

    public bool TryModel<T>(ResourceType type, string name, out T model)
    {
        var found = Of(type).TryGetValue(name, out var held);
        model = found ? (T)held!.Model : default!;
        return found;
    }

    /// <summary>Exports one response per type, from which <see cref="TryApply"/> rebuilds this store.</summary>
    public IEnumerable<DeltaResponse> Export() => ResourceKinds.InOrder.Select(type =>
    {
        var all = new DeltaResponse { Type = type };
        all.Resources.AddRange(Of(type).Values.Select(h => new Resource { Name = h.Name, Version = h.Version, Body = h.Body }));
        return all;
    });

    /// <summary>Applies a response atomically. Returns an error, or null with <paramref name="next"/> set.</summary>
    public string? TryApply(
        ResourceType type, IEnumerable<Resource> changed, IEnumerable<string> removed, Allowance allowance, out ResourceStore next)
    {
        next = this;
        if (!ResourceKinds.IsKnown(type))
        {
            return $"Unknown resource type {(int)type}.";
        }

        var held = Of(type).ToBuilder();
        var touched = new HashSet<string>(removed, StringComparer.Ordinal);
        foreach (var resource in changed)
        {
            if (held.TryGetValue(resource.Name, out var same) && same.Version == resource.Version)
            {
                continue;
            }

            var replaced = same?.Footprint ?? 0;
            if (resource.WithheldFootprint > 0)
            {
                return allowance.Refuse(new Shortfall(type, resource.Name, Footprint.OfOne((long)resource.WithheldFootprint), replaced));
            }

            var footprint = allowance.Budget.IsLimited ? ResourceFootprint.Of(type, resource.Body) : 0;
            if (allowance.Admit(type, resource.Name, Footprint.OfOne(footprint), replaced) is { } shortfall)
            {
                return shortfall;
            }

            if (ResourceReader.TryRead(type, resource.Name, resource.Body, out var model) is { } error)
            {
                return error;
            }

            held[resource.Name] = new StoredResource(resource.Name, resource.Version, resource.Body, model!, footprint);
            touched.Add(resource.Name);
        }

        held.RemoveRange(removed);
        if (held.Count > MaxPerType)
        {
            return $"More than {MaxPerType} resources of type {ResourceKinds.Label(type)}.";
        }

        var applied = this with
        {
            _byType = _byType.SetItem(type, held.ToImmutable()),
            Endpoints = type == ResourceType.Endpoints ? Join(held, touched) : Endpoints,
            EmptyReasons = type != ResourceType.Endpoints ? EmptyReasons : touched.Aggregate(EmptyReasons, (all, name) =>
                held.GetValueOrDefault(name)?.Model is EndpointsResource { EmptyReason: { Length: > 0 } reason }
                    ? all.SetItem(name, reason)
                    : all.Remove(name)),
        };
        if (!allowance.Budget.IsLimited)
        {
            next = applied;
            return null;
        }

        // What the proxy builds for a cluster follows from the cluster and its endpoints together, so it is known only now.
        var measured = applied.Measure();
        var newEndpoints = new Footprint(measured.EndpointState - EndpointState, 0);
        var refusal = newEndpoints.Total > 0 ? allowance.Admit(ResourceType.Endpoints, touched.First(), newEndpoints, replaced: 0) : null;
        refusal ??= AdmitHashTables(ClustersOf(type, touched), applied, allowance);
        next = refusal is null ? measured : this;
        return refusal;
    }

    /// <summary>Adds what this store lacks of the services' resources. The result is only for assembling a snapshot.</summary>
    public ResourceStore Merge(IReadOnlyList<(string Service, ResourceStore Resources)> services)
    {
        if (services.Count == 0)
            return this;

        var (byType, endpoints, reasons) = (_byType, Endpoints.ToBuilder(), EmptyReasons.ToBuilder());
        foreach (var type in (ReadOnlySpan<ResourceType>)[ResourceType.Cluster, ResourceType.RouteTable, ResourceType.Route])
        {
            // A service's own entry knows its cluster better than one that routes to it.
            var offered = services.SelectMany(s => s.Resources.Of(type).Values, (s, resource) => (s.Service, Resource: resource))
                .OrderBy(r => (r.Resource.Model as Cluster)?.Service != r.Service);
            var merged = Of(type).ToBuilder();
            foreach (var (_, resource) in offered)
                merged[resource.Name] = merged.TryGetValue(resource.Name, out var first) ? Complete(first, resource) : resource;

            byType = byType.SetItem(type, merged.ToImmutable());
        }

        foreach (var (_, store) in services)
        {
            foreach (var (cluster, instances) in store.Endpoints)
            {
                if (endpoints.TryAdd(cluster, instances) && store.EmptyReasons.TryGetValue(cluster, out var reason))
                    reasons[cluster] = reason;
            }
        }

        return this with { _byType = byType, Endpoints = endpoints.ToImmutable(), EmptyReasons = reasons.ToImmutable() };
    }

    private static IEnumerable<string> ClustersOf(ResourceType type, HashSet<string> names) => type switch
    {
        ResourceType.Cluster => names,
        ResourceType.Endpoints => names.Select(EndpointParts.ClusterOf).Distinct(StringComparer.Ordinal),
        _ => [],
    };

    /// <summary>Any change of a cluster or of its endpoints builds its table again, beside the old one.</summary>
    private string? AdmitHashTables(IEnumerable<string> changed, ResourceStore next, Allowance allowance)
    {
        foreach (var cluster in changed)
        {
            var bytes = next.HashTableBytes(cluster);
            if (bytes > 0 && allowance.AdmitHashTable(cluster, bytes, HashTableBytes(cluster)) is { } refusal)
            {
                return refusal;
            }
        }

        return null;
    }

    private long HashTableBytes(string name) => TryModel<Cluster>(ResourceType.Cluster, name, out var cluster)
        ? HashTableSize.Bytes(cluster.Balancing, Endpoints.GetValueOrDefault(name, []).Length)
        : 0;

    private ResourceStore Measure()
    {
        var tables = default(Footprint);
        var endpointState = 0L;
        foreach (var (name, cluster) in Models<Cluster>(ResourceType.Cluster))
        {
            var endpoints = Endpoints.GetValueOrDefault(name, []).Length;
            endpointState += (long)endpoints * ResourceFootprint.PerEndpoint;
            tables += Footprint.OfOne(HashTableSize.Bytes(cluster.Balancing, endpoints));
        }

        var resources = _byType.Values.SelectMany(ofType => ofType.Values);
        var built = tables + new Footprint(endpointState, 0);
        var footprint = resources.Aggregate(built, (sum, resource) => sum + Footprint.OfOne(resource.Footprint));
        return this with { EndpointState = endpointState, Footprint = footprint };
    }

    /// <summary>A cluster that is reached as a target of another service lacks what only its own discovery chain decides.</summary>
    private static StoredResource Complete(StoredResource first, StoredResource other) =>
        first.Version == other.Version || (first.Model, other.Model) is not (Cluster one, Cluster two) ? first : first with
        {
            Model = one with
            {
                Failover = one.Failover.IsEmpty ? two.Failover : one.Failover,
                ManualPorts = one.ManualPorts.IsEmpty ? two.ManualPorts : one.ManualPorts,
                UnmeshedPods = one.ManualPorts.IsEmpty && two.ManualPorts.IsEmpty ? one.UnmeshedPods ?? two.UnmeshedPods : null,
            },
        };

    private ImmutableDictionary<string,
    ImmutableArray<Endpoint>> Join(ImmutableSortedDictionary<string, StoredResource>.Builder held, HashSet<string> touched)
    {
        var next = Endpoints.ToBuilder();
        foreach (var cluster in ClustersOf(ResourceType.Endpoints, touched))
        {
            if (Find(cluster) is not { } whole)
            {
                next.Remove(cluster);
            }
            else if (EndpointParts.Join(cluster, whole, Find) is { IsDefault: false } all)
            {
                next[cluster] = all;
            }
        }

        return next.ToImmutable();

        EndpointsResource? Find(string name) => held.TryGetValue(name, out var found) ? (EndpointsResource)found.Model : null;
    }
}
