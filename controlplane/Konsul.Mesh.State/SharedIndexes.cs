using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Intentions;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State;

/// <summary>The one snapshot record that spans tables. Its layout is fixed; other tables store their own indexes.</summary>
internal sealed class SharedIndexes : Descriptor
{
    public SharedIndexes() => Sections.Add(Section.Of(11, "TableIndexes", t => [Of(t)], (e, all) => e.Numbers(all), Read, Load));

    public override void DigestValues(TableSet tables, RowEncoder digest) => digest.Numbers(Of(tables));

    private static ulong[] Of(TableSet tables)
    {
        var (catalog, kv) = (tables.Get<CatalogTables>(), tables.Get<KvTables>());
        return
        [
            catalog.NodesIndex, catalog.ServicesIndex, catalog.ChecksIndex, catalog.ExtinctionIndex, catalog.ConnectExtinctionIndex,
            kv.Index, kv.ReapedIndex, tables.Get<IntentionTables>().Index, tables.IndexOffset, tables.Get<ClusterTables>().Index,
        ];
    }

    /// <summary>The record is shorter in the first version of the format.</summary>
    private static ulong[] Read(RowDecoder record)
    {
        var indexes = new ulong[10];
        for (var i = 0; !record.Rest.IsEmpty && i < indexes.Length; i++)
        {
            indexes[i] = record.Number();
        }

        return indexes;
    }

    private static void Load(TableSet tables, List<ulong[]> records)
    {
        foreach (var indexes in records)
        {
            tables.Set(tables.Get<CatalogTables>() with
            {
                NodesIndex = indexes[0],
                ServicesIndex = indexes[1],
                ChecksIndex = indexes[2],
                ExtinctionIndex = indexes[3],
                ConnectExtinctionIndex = indexes[4],
            });
            tables.Set(tables.Get<KvTables>() with { Index = indexes[5], ReapedIndex = indexes[6] });
            tables.Set(tables.Get<IntentionTables>() with { Index = indexes[7] });
            tables.IndexOffset = indexes[8];
            tables.Set(tables.Get<ClusterTables>() with { Index = indexes[9] });
        }
    }
}
