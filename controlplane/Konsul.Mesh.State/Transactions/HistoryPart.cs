namespace Konsul.Mesh.State.Transactions;

/// <summary>The values are persisted in the log and must not change.</summary>
public enum HistoryPart
{
    PastValues = 0,
    Tombstones = 1,
    Revisions = 2,
}
