using System.Text.Json.Serialization;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Sessions;

internal sealed class SessionDescriptor : Table<SessionTables>, ITrigger<NodeRemoved>, ITrigger<CheckLost>, ITrigger<DeadlineExpired>
{
    public SessionDescriptor()
        : base(SessionTables.Empty, SessionJson.Default, RecordKind.Sessions)
    {
        Command<CreateSession>(32, "create_session", SessionCommands.Apply);
        Command<DestroySession>(33, "destroy_session", SessionCommands.Apply);
        Command<RenewSession>(34, "renew_session", SessionCommands.Apply);
        Command<KvLock>(30, "kv_lock", SessionCommands.Apply);
        Command<KvUnlock>(31, "kv_unlock", SessionCommands.Apply);

        JsonRecords(33, "Sessions", t => t.Sessions.Values, (t, sessions) =>
            sessions.GroupBy(SessionTables.KeyOf, (_, same) => same.Last()).Aggregate(t, (all, session) => all.With(session)));
        Digest(
            t => t.Sessions, (sum, key, session) => sum.Summarize(33, (e, _, s) => e.Json(s, SessionJson.Default.Session), key, session),
            (_, session) => new(RecordKind.Sessions, session.Name));
        Records(34, "SessionsIndex", t => [t.Index], (e, i) => e.Numbers(i), d => d.Number(), (t, all) => t with { Index = all[^1] });
    }

    public override void DigestValues(TableSet tables, RowEncoder digest) => digest.Numbers(tables.Get<SessionTables>().Index);

    public void On(StateDraft draft, NodeRemoved change) => new SessionWriter(draft).OnNodeGone(change.Node);

    public void On(StateDraft draft, CheckLost change) => new SessionWriter(draft).OnCheckLost(change.Node, change.CheckId);

    public void On(StateDraft draft, DeadlineExpired change)
    {
        if (change.Kind == DeadlineKind.Session)
        {
            new SessionWriter(draft).Destroy(change.Key);
        }
    }
}

internal static class SessionDraft
{
    extension(StateDraft draft)
    {
        public SessionTables Sessions { get => draft.Tables.Get<SessionTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(CreateSession))]
[JsonSerializable(typeof(DestroySession))]
[JsonSerializable(typeof(RenewSession))]
[JsonSerializable(typeof(KvLock))]
[JsonSerializable(typeof(KvUnlock))]
internal sealed partial class SessionJson : JsonSerializerContext;
