namespace Konsul.Mesh.State.Snapshots;

/// <summary>What rows add to the state's digest and to its size.</summary>
internal readonly record struct RowSummary(UInt128 Hash, long Size);
