namespace Konsul.Mesh.Raft;

/// <summary>State that must be durable before any message that depends on it is sent.</summary>
/// <param name="Term">The newest term seen.</param>
/// <param name="Vote">The candidate voted for in this term; 0 for none.</param>
/// <param name="Commit">Known to be committed; may lag behind on the disk.</param>
public readonly record struct HardState(ulong Term, ulong Vote, ulong Commit)
{
    /// <summary>Set once the node knows that it has lost acknowledged entries. It does not vote while its log ends before this.</summary>
    public EntryId CatchUpTo { get; init; }

    public bool IsEmpty => this == default;

    /// <summary>Whether the two differ in more than the commit index, which alone need not be synced.</summary>
    public bool NeedsSyncAfter(HardState earlier) => this with { Commit = earlier.Commit } != earlier;
}
