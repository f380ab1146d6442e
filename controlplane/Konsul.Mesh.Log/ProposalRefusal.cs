namespace Konsul.Mesh.Log;

public enum ProposalRefusal
{
    TooLarge,

    /// <summary>Too many proposals wait.</summary>
    Overloaded,

    DiskFull,

    /// <summary>Shutting down.</summary>
    Unavailable,

    /// <summary>There is no leader, and no election can currently succeed.</summary>
    NoLeader,

    /// <summary>This server's disk or state machine makes no progress. Another server may take the request.</summary>
    Stalled,
}
