using Google.Protobuf;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>A decoded directory entry.</summary>
/// <param name="Error">Why this version is invalid or does not fit. The resources are then those of the last valid one, if any.</param>
internal sealed record LoadedService(ulong Version, ResourceStore Resources, string? Error)
{
    /// <summary>Set if this version does not fit. It is tried again once the configuration has become smaller.</summary>
    public (Shortfall Shortfall, long HeldThen)? Refused { get; private init; }

    /// <summary>Whether calls to the service can be served, by this version or an earlier one.</summary>
    public bool IsUsable => !Resources.Of(ResourceType.Cluster).IsEmpty;

    /// <param name="previous">An earlier version, whose unchanged resources are reused.</param>
    /// <param name="held">The configuration in force, which includes <paramref name="previous"/>.</param>
    public static LoadedService Decode(DirectoryEntry entry, LoadedService? previous, ConfigurationBudget budget, Footprint held)
    {
        if (previous?.Version == entry.Version && !(held.Total < previous.Refused?.HeldThen))
        {
            return previous;
        }

        var allowance = new Allowance(budget, held);
        var (resources, error) = Decode(entry, previous?.Resources ?? ResourceStore.None, allowance);
        return new LoadedService(entry.Version, resources, error)
        {
            Refused = allowance.Refused is { } shortfall ? (shortfall, held.Total) : null,
        };
    }

    private static (ResourceStore Resources, string? Error) Decode(DirectoryEntry entry, ResourceStore old, Allowance allowance)
    {
        var withheld = new Shortfall(ResourceType.Directory, entry.Service, Footprint.OfOne((long)entry.WithheldFootprint), Replaced: 0);
        if (entry is { WithheldFootprint: > 0, Resources.IsEmpty: true })
        {
            return (old, allowance.Refuse(withheld));
        }

        var fields = new ResourceFields(ResourceType.Directory, entry.Service);
        if (fields.TryParse(ServiceResources.Parser, entry.Resources, out var wire) && wire.Clusters.Count == 0)
            fields.Fail("clusters", "must not be empty");
        if (!fields.Good)
            return (old, fields.Error);

        var (store, own) = (old, wire!.Clusters[0].Name);
        var error = Replace(ResourceType.Cluster, wire.Clusters.Select(c => (c.Name, c.Body)))
            ?? Replace(ResourceType.Endpoints, entry.Parts.Select(p => (p.Name, p.Body)).Append((own, wire.Endpoints)))
            ?? Replace(ResourceType.Route, wire.Hosts.Select(host => (host, new Route { Host = host, Cluster = own }.ToByteString())));
        if (error is not null)
        {
            return (old, error);
        }

        error = entry.WithheldFootprint > 0
            ? allowance.Refuse(withheld)
            : Replace(ResourceType.RouteTable, wire.HasRouteTable ? [(own, wire.RouteTable)] : []);

        // A service in use keeps its last routes, and still follows its instances. One that has never had its routes is not served at all.
        var keepsLastRoutes = allowance.Refused is not null && !old.Of(ResourceType.Cluster).IsEmpty;
        return (error is null || keepsLastRoutes ? store : old, error);

        string? Replace(ResourceType type, IEnumerable<(string Name, ByteString Body)> bodies)
        {
            var (held, all) = (store.Of(type), bodies.ToList());
            var changed = all.Where(r => held.GetValueOrDefault(r.Name)?.Body != r.Body)
                .Select(r => new Resource { Name = r.Name, Version = ResourceVersion.Of(r.Body.Span), Body = r.Body });
            return store.TryApply(type, changed, [.. held.Keys.Except(all.Select(r => r.Name))], allowance, out store);
        }
    }
}
