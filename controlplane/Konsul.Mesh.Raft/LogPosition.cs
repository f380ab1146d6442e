namespace Konsul.Mesh.Raft;

/// <summary>How far a node's entries have come on their way from memory to the state machine.</summary>
/// <param name="Last">The last index in the log, durable or not.</param>
/// <param name="Durable">The last index that the storage has confirmed; 0 while a snapshot is being installed.</param>
public readonly record struct LogPosition(ulong Last, ulong Durable, ulong Committed, ulong Applied);
