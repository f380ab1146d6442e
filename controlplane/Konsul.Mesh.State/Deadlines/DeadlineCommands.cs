using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Deadlines;

/// <summary>Applies expiry commands.</summary>
internal static class DeadlineCommands
{
    /// <summary>Skips items that were renewed, rewritten or deleted since the proposal.</summary>
    public static ApplyResult Apply(StateDraft draft, Expire command)
    {
        foreach (var due in command.Due)
        {
            if (draft.Deadlines.Find(due.Kind, due.Key) is not { } deadline || deadline.Since != due.Since)
            {
                continue;
            }

            if (due.Kind == DeadlineKind.LockDelay || !Enum.IsDefined(due.Kind))
            {
                DeadlineTable.Remove(draft, due.Kind, due.Key);
            }
            else
            {
                draft.Raise(new DeadlineExpired(due.Kind, due.Key));
            }
        }

        return new ApplyResult();
    }
}
