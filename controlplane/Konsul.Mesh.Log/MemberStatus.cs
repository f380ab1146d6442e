namespace Konsul.Mesh.Log;

/// <summary>A member's status. Replication progress is available only on the leader.</summary>
/// <param name="IsVoter">False for a learner.</param>
public sealed record MemberStatus(ulong Id, bool IsVoter)
{
    public bool IsLeader { get; init; }

    /// <summary>The last index known to be on its disk; 0 where unknown.</summary>
    public ulong LastIndex { get; init; }

    /// <summary>The term of that entry; 0 where unknown.</summary>
    public ulong LastTerm { get; init; }

    /// <summary>Whether it has been unable to store the leader's entries for several seconds, even if it responds.</summary>
    public bool IsStalled { get; init; }

    /// <summary>Time since the last contact; null if unknown, zero for this server.</summary>
    public TimeSpan? SinceContact { get; init; }
}
