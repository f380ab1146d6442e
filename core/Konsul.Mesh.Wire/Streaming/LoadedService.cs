using Google.Protobuf;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>A decoded directory entry.</summary>
/// <param name="Error">Why this version is invalid. The resources are then those of the last valid one, if any.</param>
internal sealed record LoadedService(ulong Version, ResourceStore Resources, string? Error)
{
    /// <param name="previous">An earlier version, whose unchanged resources are reused.</param>
    public static LoadedService Decode(DirectoryEntry entry, LoadedService? previous)
    {
        if (previous?.Version == entry.Version)
            return previous;

        var old = previous?.Resources ?? ResourceStore.None;
        var fields = new ResourceFields(ResourceType.Directory, entry.Service);
        if (fields.TryParse(ServiceResources.Parser, entry.Resources, out var wire) && wire.Clusters.Count == 0)
            fields.Fail("clusters", "must not be empty");
        if (!fields.Good)
            return new LoadedService(entry.Version, old, fields.Error);

        var (store, own) = (old, wire!.Clusters[0].Name);
        var error = Replace(ResourceType.Cluster, wire.Clusters.Select(c => (c.Name, c.Body)))
            ?? Replace(ResourceType.Endpoints, entry.Parts.Select(p => (p.Name, p.Body)).Append((own, wire.Endpoints)))
            ?? Replace(ResourceType.RouteTable, wire.HasRouteTable ? [(own, wire.RouteTable)] : [])
            ?? Replace(ResourceType.Route, wire.Hosts.Select(host => (host, new Route { Host = host, Cluster = own }.ToByteString())));
        return new LoadedService(entry.Version, error is null ? store : old, error);

        string? Replace(ResourceType type, IEnumerable<(string Name, ByteString Body)> bodies)
        {
            var (held, all) = (store.Of(type), bodies.ToList());
            var changed = all.Where(r => held.GetValueOrDefault(r.Name)?.Body != r.Body)
                .Select(r => new Resource { Name = r.Name, Version = ResourceVersion.Of(r.Body.Span), Body = r.Body });
            return store.TryApply(type, changed, [.. held.Keys.Except(all.Select(r => r.Name))], out store);
        }
    }
}
