namespace Konsul.Mesh.Log;

/// <summary>
/// A durable, totally ordered command log that feeds one <see cref="IReplicatedStateMachine"/>. Hides whether it is backed by one node, a
/// Raft cluster or an external store.
/// </summary>
public interface IReplicatedLog : IAsyncDisposable
{
    LogStatus Status { get; }

    /// <summary>Raised on the log's own loop when role, term or leader changes; must return at once.</summary>
    event Action<LogStatus>? LeadershipChanged;

    /// <summary>
    /// Ends when the log no longer works: with <see cref="LogStoppedException"/> after a storage or state machine error, normally after disposal.
    /// </summary>
    Task Completion { get; }

    /// <summary>Call before a proposal, so that a full disk's reserve is left for the writes that matter more.</summary>
    /// <param name="write">The least room in which this write may still be made.</param>
    /// <exception cref="ProposalRefusedException">The disks have less.</exception>
    void RequireRoom(DiskRoom write)
    {
    }

    /// <summary>Completes when the command is durable and applied. A canceled command may still be applied.</summary>
    /// <exception cref="ProposalRefusedException">It was not appended: too large, overloaded, disk full. Safe to try again later.</exception>
    /// <exception cref="TimeoutException">
    /// There was no leader for too long. The outcome is unknown, so a retry may apply the command twice.
    /// </exception>
    /// <exception cref="LogStoppedException">The log stopped; whether the command is durable is not known.</exception>
    ValueTask<Committed> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default);

    /// <summary>
    /// Completes when everything acknowledged before the call, by any server, is applied here; returns the applied index. What is read then
    /// is linearizable.
    /// </summary>
    /// <exception cref="ProposalRefusedException">There is no leader.</exception>
    ValueTask<ulong> ReadBarrierAsync(CancellationToken cancellationToken = default);

    /// <summary>Takes a snapshot now and drops the log before it; completes when it is durable.</summary>
    Task SnapshotAsync(CancellationToken cancellationToken = default);
}
