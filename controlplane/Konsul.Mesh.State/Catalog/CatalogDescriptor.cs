using System.Text.Json.Serialization;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Catalog;

internal sealed class CatalogDescriptor : Table<CatalogTables>
{
    /// <summary>An empty record says that services in the mesh get virtual addresses; the addresses are in the instances.</summary>
    private const byte VirtualSection = 16;

    public CatalogDescriptor()
        : base(CatalogTables.Empty, CatalogJson.Default, RecordKind.Services)
    {
        Command<Register>(2, "register", CatalogCommands.Apply);
        Command<Deregister>(3, "deregister", CatalogCommands.Apply);
        Command<UpdateChecks>(4, "update_checks", CatalogCommands.Apply);
        Command<AssignVirtualAddresses>(16, "assign_virtual_addresses", CatalogCommands.Apply);
        Command<AssignManualAddresses>(17, "assign_manual_addresses", CatalogCommands.Apply);

        JsonMap(1, "Nodes", t => t.Nodes, n => n.Name, (t, map) => t with { Nodes = map }, n => new(RecordKind.Nodes, n.Name));
        JsonMap(2, "Instances", t => t.Instances, i => new(i.Node, i.Id), (t, map) => t with
        {
            Instances = map,
            ByService = t.ByService.Rebuild(map.Values, i => new(i.QualifiedName, i.Node, i.Id), i => i),
            ByDestination = t.ByDestination.Rebuild(
                map.Values.Where(i => CatalogWriter.Destination(i) != null), i => new(CatalogWriter.Destination(i)!, i.Node, i.Id), i => i),
        }, i => Consumer.OfService(i.QualifiedName));
        JsonMap(3, "Checks", t => t.Checks, c => new(c.Node, c.CheckId), (t, map) => t with
        {
            Checks = map,
            ChecksByInstance = t.ChecksByInstance.Rebuild(map.Values, c => new(c.Node, c.ServiceId, c.CheckId), c => c),
        }, c => c.ServiceId.Length == 0 ? new(RecordKind.Nodes, c.Node) : Consumer.OfService(c.QualifiedServiceName));
        IndexMap(4, "ServiceIndexes", t => t.ServiceIndexes, (t, map) => t with { ServiceIndexes = map });
        IndexMap(5, "ConnectIndexes", t => t.ConnectIndexes, (t, map) => t with { ConnectIndexes = map });
        IndexMap(6, "NodeIndexes", t => t.NodeIndexes, (t, map) => t with { NodeIndexes = map }, new(RecordKind.Nodes));
        Records(
            VirtualSection, "VirtualAddresses", t => t.Virtual is null ? [] : [true], (_, _) => { }, _ => true,
            (t, _) => t with { Virtual = VirtualAddresses.Taken(t.Instances.Values) });
        JsonMap(17, "ManualAddresses", t => t.Manual, m => m.Key, (t, map) => t with { Manual = map });
    }

    public override void DigestValues(TableSet tables, RowEncoder digest) =>
        digest.Numbers(tables.Get<CatalogTables>().Virtual is null ? [] : [VirtualSection]);
}

internal static class CatalogDraft
{
    extension(StateDraft draft)
    {
        public CatalogTables Catalog { get => draft.Tables.Get<CatalogTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(Register))]
[JsonSerializable(typeof(Deregister))]
[JsonSerializable(typeof(UpdateChecks))]
[JsonSerializable(typeof(AssignVirtualAddresses))]
[JsonSerializable(typeof(AssignManualAddresses))]
internal sealed partial class CatalogJson : JsonSerializerContext;
