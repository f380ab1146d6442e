using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>
/// Writes and deletes entries, all or none, and validates only the resulting state. A CAS index that does not hold fails it with a
/// conflict; for a deletion too, 0 expects no entry. It supersedes the rollouts that could undo an entry which it leaves as it is.
/// </summary>
public sealed record ApplyConfigSet : ConfigCommand
{
    /// <summary>Names no entry twice.</summary>
    public required ChangeSet Changes { get; init; }

    public override WritePriority Priority() =>
        Changes.Writes.IsEmpty ? WritePriority.Deletion : Changes.Writes.Min(write => write.Priority());
}
