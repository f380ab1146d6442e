using System.Collections.Immutable;
using Konsul.Mesh.Raft.Membership;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Passes applied entries and membership changes from the apply loop to the other two.</summary>
internal sealed class ApplyHost(ConsensusLog log, StatusTracker status, SnapshotTaker snapshots, ConsensusLogOptions options) : IApplyHost
{
    /// <summary>The index of a membership change that is applied but not yet durably committed; 0 for none.</summary>
    private ulong _membersChangedAt;

    public ConfState ApplyConfChange(ConfChange change, ulong index)
    {
        var done = new TaskCompletionSource<ConfState>();
        if (!log.Post(() =>
        {
            done.SetResult(log.Driver.ApplyConfChange(change, index));
            status.PublishConsensus();
        }))
        {
            throw log.Ended();
        }

        _membersChangedAt = index;
        if (!options.Rules.HasFlag(HostRules.MembersBeforeApply))
        {
            return log.Driver.Members;
        }

        options.Runner.Wait(done.Task, log.Closing);
        return done.Task.GetAwaiter().GetResult();
    }

    public void Applied(int entries, long bytes, ulong term, ImmutableArray<Message> answers)
    {
        log.Post(() =>
        {
            foreach (var answer in answers)
            {
                log.Driver.Local(answer);
            }

            log.Driver.Applied(term);
        });
        if (_membersChangedAt is var index and not 0)
        {
            _membersChangedAt = 0;
            log.AppendLoop.Persist(() => log.Post(() => OnMembersDurable(index)));
        }

        snapshots.SnapshotIfDue(entries, bytes);
    }

    /// <summary>Publishes a durable membership change. Only now is it safe to act on, e.g. by stopping a removed server.</summary>
    private void OnMembersDurable(ulong index)
    {
        status.ConfigurationIndex = index;
        status.PublishConsensus();
        log.Driver.SettleChanges();
    }
}
