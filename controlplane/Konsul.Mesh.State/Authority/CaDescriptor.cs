using System.Text.Json.Serialization;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Authority;

internal sealed class CaDescriptor : Table<CaTable?>
{
    public CaDescriptor()
        : base(null, CaJson.Default)
    {
        Command<InitializeCa>(9, "initialize_ca", CaCommands.Apply);
        Command<SetRoots>(10, "set_roots", CaCommands.Apply);
        Command<PublishRoot>(20, "publish_root", CaCommands.Apply);
        Command<ActivateRoot>(21, "activate_root", CaCommands.Apply);
        Command<AbandonRoot>(22, "abandon_root", CaCommands.Apply);
        Command<RemoveRoot>(23, "remove_root", CaCommands.Apply);
        Command<SetCaConfig>(24, "set_ca_config", CaCommands.Apply);

        JsonRecords<CaTable>(10, "Ca", ca => ca is null ? [] : [ca], (_, records) => records[^1]);
    }

    public override void DigestValues(TableSet tables, RowEncoder digest)
    {
        if (tables.Get<CaTable?>() is { } ca)
        {
            digest.Json(ca, CaJson.Default.CaTable);
        }
    }
}

internal static class CaDraft
{
    extension(StateDraft draft)
    {
        public CaTable? Ca { get => draft.Tables.Get<CaTable?>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(InitializeCa))]
[JsonSerializable(typeof(SetRoots))]
[JsonSerializable(typeof(PublishRoot))]
[JsonSerializable(typeof(ActivateRoot))]
[JsonSerializable(typeof(AbandonRoot))]
[JsonSerializable(typeof(RemoveRoot))]
[JsonSerializable(typeof(SetCaConfig))]
[JsonSerializable(typeof(CaTable))]
internal sealed partial class CaJson : JsonSerializerContext;
