using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.ConfigEntries;

internal sealed class ConfigDescriptor : Table<ConfigTables>, ITrigger<SessionEnded>, ITrigger<TerminatingGatewayChanged>
{
    public ConfigDescriptor()
        : base(ConfigTables.Empty, ConfigJson.Default, RecordKind.Config)
    {
        Recorded<UpsertIntention>(7, "upsert_intention", IntentionCommands.Apply);
        Recorded<DeleteIntention>(8, "delete_intention", IntentionCommands.Apply);
        Recorded<SetConfigEntry>(60, "set_config_entry", ConfigCommands.Apply);
        Recorded<DeleteConfigEntry>(61, "delete_config_entry", ConfigCommands.Apply);
        Command<SetPreparedQuery>(62, "set_prepared_query", QueryCommands.Apply);
        Command<DeletePreparedQuery>(63, "delete_prepared_query", QueryCommands.Apply);

        JsonMap(60, "ConfigEntries", t => t.Entries, e => new(e.Kind, e.Name), (t, map) =>
            t with { Entries = map, Links = t.Links.Rebuild(map.Values.SelectMany(ConfigTables.LinksOf), key => key, _ => true) },
            e => new(e is ServiceIntentions ? RecordKind.Intentions : RecordKind.Config, e.Name));
        IndexMap(61, "ConfigIndexes", t => t.Indexes, (t, map) => t with { Indexes = map });
        JsonMap(62, "PreparedQueries", t => t.Queries, q => q.Id, (t, map) => t with { Queries = map }, _ => new(RecordKind.Queries));
    }

    public void On(StateDraft draft, SessionEnded change) => QueryCommands.SessionEnded(draft, change.Key);

    public void On(StateDraft draft, TerminatingGatewayChanged change) =>
        TerminatingGatewayTopics.Touch(draft, draft.Config.Entries.GetValueOrDefault(new(TerminatingGateway.KindWord, change.Name)));

    private void Recorded<T>(byte kind, string name, Func<StateDraft, T, ApplyResult> apply)
        where T : ConfigCommand => Command(kind, name, ConfigCommands.Recorded(apply));
}

internal static class ConfigDraft
{
    extension(StateDraft draft)
    {
        public ConfigTables Config { get => draft.Tables.Get<ConfigTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(UpsertIntention))]
[JsonSerializable(typeof(DeleteIntention))]
[JsonSerializable(typeof(SetConfigEntry))]
[JsonSerializable(typeof(DeleteConfigEntry))]
[JsonSerializable(typeof(SetPreparedQuery))]
[JsonSerializable(typeof(DeletePreparedQuery))]
internal sealed partial class ConfigJson : JsonSerializerContext;
