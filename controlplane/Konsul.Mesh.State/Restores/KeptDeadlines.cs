using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Restores;

internal static class KeptDeadlines
{
    /// <summary>Gives a record that outlives the restore the deadline that it has in the live state, or none.</summary>
    public static void CopyDeadline(this StateDraft draft, TableSet live, DeadlineKind kind, string key)
    {
        if (live.Get<DeadlineTable>().Find(kind, key) is { } deadline)
            draft.Deadlines = new(draft.Deadlines.Rows.Set(DeadlineTable.KeyOf(kind, key), deadline));
        else
            DeadlineTable.Remove(draft, kind, key);
    }
}
