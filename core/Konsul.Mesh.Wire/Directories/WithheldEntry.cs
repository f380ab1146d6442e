using System.Runtime.CompilerServices;
using Google.Protobuf;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Directories;

/// <summary>
/// Stands in for a directory entry that a proxy has no room for. It keeps the keys, so that calls to the service are still captured and
/// never leave as plaintext.
/// </summary>
public static class WithheldEntry
{
    /// <summary>A server sends the same entry to many proxies.</summary>
    private static readonly ConditionalWeakTable<DirectoryEntry, DirectoryEntry> Known = [];

    /// <summary>Leaves out the route table if that is most of the entry, so that endpoints stay current, or else all resources.</summary>
    public static DirectoryEntry Of(DirectoryEntry entry) => Known.GetValue(entry, Create);

    /// <summary>What the entry needs: its bytes, and room to load and replace it.</summary>
    internal static Shortfall ShortfallOf(DirectoryEntry withheld) => new(
        ResourceType.Directory, withheld.Service, new Footprint(withheld.WithheldBytes, 2 * (long)withheld.WithheldFootprint), Replaced: 0);

    private static DirectoryEntry Create(DirectoryEntry entry)
    {
        var resources = ServiceResources.Parser.ParseFrom(entry.Resources);
        var withheld = entry.Clone();

        // Another version makes the shard's digest differ, so that every new stream offers the whole entry again.
        withheld.Version = ~entry.Version;
        withheld.WithheldFootprint = (ulong)ResourceFootprint.Of(ResourceType.RouteTable, resources.RouteTable);
        if (resources.RouteTable.Length > entry.Resources.Length / 2)
        {
            resources.ClearRouteTable();
            withheld.Resources = resources.ToByteString();
        }
        else
        {
            var clusters = resources.Clusters.Sum(cluster => ResourceFootprint.Of(ResourceType.Cluster, cluster.Body));
            withheld.WithheldFootprint += (ulong)(clusters + ResourceFootprint.Of(ResourceType.Endpoints, resources.Endpoints));
            withheld.Resources = ByteString.Empty;
        }

        withheld.WithheldBytes = (uint)(entry.Resources.Length - withheld.Resources.Length);
        return withheld;
    }
}
