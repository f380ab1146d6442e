using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Restores;

/// <summary>Keeps the sessions of the mesh's running clients, and revives none that has ended. Runs after the catalog's merge.</summary>
internal static class SessionMerge
{
    public static void Run(StateDraft draft, TableSet live, TableSet saved, SnapshotOrigin origin)
    {
        var kept = origin == SnapshotOrigin.OtherMesh ? SessionTables.Empty : live.Get<SessionTables>();
        draft.Sessions = kept with { Index = draft.Index };
        foreach (var (key, session) in saved.Get<SessionTables>().Sessions)
        {
            if (origin != SnapshotOrigin.Past && !kept.Sessions.ContainsKey(key) && IsValid(draft.Catalog, session))
                draft.Sessions = draft.Sessions.With(session);
            if (!draft.Sessions.Sessions.ContainsKey(key))
                DeadlineTable.Remove(draft, DeadlineKind.Session, key);
        }

        foreach (var key in kept.Sessions.Select(row => row.Key))
            draft.CopyDeadline(live, DeadlineKind.Session, key);

        var queryOwners = draft.Config.Queries.Values.Select(query => query.Session).Distinct(StringComparer.Ordinal);
        foreach (var key in queryOwners.Where(key => key.Length > 0 && !draft.Sessions.Sessions.ContainsKey(key)))
            draft.Raise(new SessionEnded(key));
    }

    private static bool IsValid(CatalogTables catalog, Session session)
    {
        var checks = SessionTables.ChecksOf(session).Select(id => catalog.Checks.GetValueOrDefault(new(session.Node, id)));
        return catalog.Nodes.ContainsKey(session.Node) && checks.All(check => check is { Status: not CheckStatus.Critical });
    }
}
