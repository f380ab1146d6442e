using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Membership;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Starts membership changes and leadership transfers on the owner loop, and waits for their result.</summary>
internal sealed class MembershipChanger(ConsensusLog log, TimeProvider time)
{
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(10);

    public Task TransferLeadershipAsync(ulong target, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return TransferredAsync(ChangeAsync(done, () => log.Driver.Transfer(target, done), cancellationToken), cancellationToken);
    }

    /// <summary>Completes once the new leader is visible to callers.</summary>
    private async Task TransferredAsync(Task transfer, CancellationToken cancellationToken)
    {
        await transfer;
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (log.Post(seen.SetResult))
        {
            await seen.Task.WaitAsync(cancellationToken);
        }
    }

    public Task RemoveAsync(ulong id, CancellationToken cancellationToken) =>
        ChangeMembersAsync(ConfChangeType.Remove, id, m => !m.Voters.Contains(id) && !m.Learners.Contains(id), cancellationToken);

    public Task ReplaceAsync(ulong id, ulong with, CancellationToken cancellationToken) => ChangeMembersAsync(
        new ConfChange { Steps = [new(ConfChangeType.AddVoter, with), new(ConfChangeType.Remove, id)] },
        m => m.Voters.Contains(with) && !m.Voters.Contains(id) && !m.Learners.Contains(id) && !m.IsJoint,
        cancellationToken);

    /// <summary>Adds a learner, which votes only after <see cref="PromoteAsync"/>.</summary>
    public Task AddLearnerAsync(ulong id, CancellationToken cancellationToken) =>
        ChangeMembersAsync(ConfChangeType.AddLearner, id, m => m.Voters.Contains(id) || m.Learners.Contains(id), cancellationToken);

    public Task PromoteAsync(ulong id, CancellationToken cancellationToken) =>
        ChangeMembersAsync(ConfChangeType.AddVoter, id, m => m.Voters.Contains(id), cancellationToken);

    private Task ChangeMembersAsync(ConfChangeType type, ulong id, Predicate<ConfState> reached, CancellationToken cancellationToken) =>
        ChangeMembersAsync(ConfChange.Of(type, id), reached, cancellationToken);

    private Task ChangeMembersAsync(ConfChange change, Predicate<ConfState> reached, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return ChangeAsync(done, () => log.Driver.Change(change, reached, done), cancellationToken);
    }

    private async Task ChangeAsync(TaskCompletionSource done, Action start, CancellationToken cancellationToken)
    {
        if (!log.Post(start))
        {
            throw log.Ended();
        }

        try
        {
            await done.Task.WaitAsync(ChangeTimeout, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw new ConsensusRefusedException("Timed out waiting for the change to commit; it may still take effect.");
        }
    }
}
