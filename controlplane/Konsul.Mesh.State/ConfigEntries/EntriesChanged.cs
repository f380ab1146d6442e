namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Raised once for a stamped command that changed entries.</summary>
/// <param name="Changes">Ordered by kind and name.</param>
/// <param name="UsesBudgets">See <see cref="ConfigCommand.UsesBudgets"/>.</param>
internal readonly record struct EntriesChanged(IReadOnlyList<EntryChange> Changes, RevisionStamp Stamp, bool UsesBudgets);
