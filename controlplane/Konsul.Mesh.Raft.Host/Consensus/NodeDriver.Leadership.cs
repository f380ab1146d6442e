using System.Collections.Immutable;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Membership;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Leadership transfer, membership changes and leader loss.</summary>
internal sealed partial class NodeDriver
{
    private readonly HashSet<ulong> _heard = [];
    private readonly Dictionary<ulong, long> _lastHeard = [];

    /// <summary>When the connection to a server last ended, in ticks.</summary>
    private readonly Dictionary<ulong, long> _disconnectedAt = [];
    private long _ticks;
    private readonly List<ChangeWaiter> _changes = [];
    private TaskCompletionSource? _transfer;
    private int _transferTicks;
    private int _leaderlessTicks;
    private long _nextHandoverAt;
    private int _handovers;

    /// <summary>Hands leadership to <paramref name="target"/>.</summary>
    public void Transfer(ulong target, TaskCompletionSource done)
    {
        if (!IsLeader)
        {
            done.TrySetException(new ConsensusRefusedException("This server is not the leader."));
            return;
        }

        var candidates = Successors().Where(id => target == 0 || id == target).ToList();
        if (target == _node.Id)
        {
            done.TrySetResult();
            return;
        }

        if (candidates.Count == 0)
        {
            done.TrySetException(new ConsensusRefusedException(
                target == 0
                    ? "There is no other voter to transfer leadership to." : $"{target:x16} is not another voter of this cluster."));
            return;
        }

        var result = _node.TransferLeader(candidates[0]);
        if (!result.IsOk)
        {
            done.TrySetException(new ConsensusRefusedException($"The leadership transfer was rejected: {result.Outcome}."));
            return;
        }

        _transfer?.TrySetException(new ConsensusRefusedException("The leadership transfer was superseded by another."));
        (_transfer, _transferTicks) = (done, _timing.TransferTicks);
    }

    /// <summary>Proposes a change of members; ends when the configuration in force satisfies <paramref name="reached"/>.</summary>
    public void Change(ConfChange change, Predicate<ConfState> reached, TaskCompletionSource done)
    {
        if (!IsLeader)
        {
            done.TrySetException(new ConsensusRefusedException("This server is not the leader."));
            return;
        }

        if (reached(_members))
        {
            done.TrySetResult();
            return;
        }

        _changes.Add(new ChangeWaiter(change, reached, done, _ticks));
        ProposeChanges();
    }

    /// <summary>Lets a sole voter campaign without waiting for the election timeout.</summary>
    public void Campaign() => _node.Campaign();

    /// <summary>
    /// A leader that cannot store or apply offers leadership to each working voter in turn, until one takes it. Without its disk it
    /// cannot vote, so it stays if the others are no quorum by themselves: as the leader it can at least serve reads.
    /// </summary>
    private void HandOverIfFaulty()
    {
        if (!IsLeader || Fault == LogFault.None || _ticks < _nextHandoverAt)
        {
            return;
        }

        _nextHandoverAt = _ticks + _timing.TransferTicks;
        var working = Successors().Where(IsInContact).Except(UnableToStore()).ToList();
        var votes = working.Count + (_storage.HasDiskFault ? 0 : 1);
        if (working.Count > 0 && votes > _members.Voters.Length / 2)
        {
            _node.TransferLeader(working[_handovers++ % working.Count]);
        }
    }

    /// <summary>
    /// A faulty leader takes no more writes, so a follower with a working disk soon has its whole log. One that needs a snapshot gets the
    /// benefit of the doubt, because this leader may be unable to send it.
    /// </summary>
    private IEnumerable<ulong> UnableToStore()
    {
        var status = _node.Status();
        return from follower in status.Progress
               let needsSnapshot = follower.Match + 1 < status.FirstIndex
               where follower.Match < status.LastIndex && !needsSnapshot
               select follower.Id;
    }

    /// <summary>Fails the requests that would otherwise wait for as long as the fault lasts, so that clients try another server.</summary>
    private void RefuseRequestsIfFaulty()
    {
        if (Fault == LogFault.None)
        {
            return;
        }

        // A state machine may only be busy with one large command, such as a restore, whose proposer wants its result.
        if (_storage.HasDiskFault)
        {
            FailSent(StorageMonitor.UnknownOutcomeFor(Fault));
            _unsure.Clear();
        }

        var refusal = StorageMonitor.RefusalFor(Fault);
        foreach (var proposal in _waiting)
        {
            _proposals.Fail(proposal, refusal);
        }

        _waiting.Clear();
        if (IsBehind)
        {
            FailReads(refusal);
            _waiters.FailAll(refusal);
        }
    }

    /// <summary>
    /// The other voters, best successor first: reachable, not recently started (clients would wait for JIT compilation), and with the
    /// longest log.
    /// </summary>
    private IEnumerable<ulong> Successors() => _node.Status().Progress
        .Where(p => !p.IsLearner && p.Id != _node.Id)
        .OrderByDescending(p => IsInContact(p.Id))
        .ThenBy(p => Math.Max(_disconnectedAt.GetValueOrDefault(p.Id, long.MinValue), _ticks - _timing.FreshTicks))
        .ThenByDescending(p => p.Match)
        .Select(p => p.Id);

    private bool IsInContact(ulong id) => _lastHeard.TryGetValue(id, out var heard) && _ticks - heard < _timing.ContactTicks;

    /// <summary>Fails all waiters when the loop exits.</summary>
    public void Close(Exception e)
    {
        FailReads(e);
        _changes.ForEach(c => c.Done.TrySetException(e));
        _transfer?.TrySetException(e);
    }

    /// <summary>Retries changes that were unsafe: under load, even a healthy server usually lags slightly.</summary>
    private void ProposeChanges()
    {
        if (_changes.Count == 0)
        {
            return;
        }

        foreach (var waiter in _changes.Where(c => !c.IsProposed).ToList())
        {
            var reason = MembershipPolicy.Check(_node.Status(), waiter.Change) ?? CheckQuorumContact(waiter);
            if (reason is null && _node.ProposeConfChange(waiter.Change) is var result)
            {
                reason = result.IsOk ? null : result.Reason ?? $"{result.Outcome}";
            }

            if (reason is null)
            {
                waiter.IsProposed = true;
            }
            else if (_ticks - waiter.Since >= _timing.ChangeTicks)
            {
                waiter.Done.TrySetException(new ConsensusRefusedException($"The membership change was rejected: {reason}."));
                _changes.Remove(waiter);
            }
        }
    }

    /// <summary>A removal requires fresh contact with the remaining servers. The core's view can be an election timeout old.</summary>
    private string? CheckQuorumContact(ChangeWaiter waiter)
    {
        var leaving = waiter.Change.Steps.Where(s => s.Type == ConfChangeType.Remove).Select(s => s.NodeId).ToHashSet();
        if (leaving.Count == 0)
        {
            return null;
        }

        var rest = _members.Voters.Union(waiter.Change.Steps.Where(s => s.Type == ConfChangeType.AddVoter).Select(s => s.NodeId)).Except(leaving).ToList();
        var inContact = rest.Count(id => id == _node.Id || IsInContact(id));
        return _ticks - waiter.Since < _timing.ContactTicks ? "the leader has not yet confirmed that the remaining voters are reachable"
            : inContact > rest.Count / 2 ? null
            : $"only {inContact} of the {rest.Count} remaining voters are reachable";
    }

    /// <summary>Completes the waiters of membership changes that are now durable locally.</summary>
    public void SettleChanges()
    {
        foreach (var change in _changes.Where(c => c.Reached(_members)).ToList())
        {
            change.Done.TrySetResult();
            _changes.Remove(change);
        }
    }

    private void LeaderChanged(ulong leader)
    {
        if (_role == RaftRole.Leader)
        {
            _changes.ForEach(c => c.Done.TrySetException(new ConsensusRefusedException(
                "Leadership was lost; the change may or may not take effect.")));
            _changes.Clear();
        }

        if (leader == 0)
        {
            _heard.Clear();
            _leaderlessTicks = 0;
        }
        else if (leader != _node.Id)
        {
            _transfer?.TrySetResult();
            _transfer = null;
        }

        RequeueAllReads();
    }

    private void WatchLeadership()
    {
        if (_transfer is not null && --_transferTicks <= 0)
        {
            _transfer.TrySetException(new ConsensusRefusedException("The leadership transfer timed out."));
            _transfer = null;
        }

        if (_leader != 0)
        {
            return;
        }

        _leaderlessTicks++;
        if ((_leaderlessTicks >= _timing.NoQuorumTicks && !HearsMajority()) || _leaderlessTicks >= _timing.MaxLeaderlessTicks)
        {
            FailLeaderless();
        }
    }

    private bool HearsMajority()
    {
        return Majority(_members.Voters) && (_members.VotersOutgoing.IsEmpty || Majority(_members.VotersOutgoing));

        bool Majority(ImmutableArray<ulong> voters) => voters.Count(v => v == _node.Id || _heard.Contains(v)) > voters.Length / 2;
    }

    /// <summary>
    /// Fails waiters when no leader is expected soon. Proposals not yet appended are rejected. Those sent to the lost leader have an
    /// unknown outcome, so a retry may apply them twice.
    /// </summary>
    private void FailLeaderless()
    {
        var failure = new ProposalRefusedException(ProposalRefusal.NoLeader, "No cluster leader");
        FailSent(!_rules.HasFlag(HostRules.LostIsUnknown) ? failure : new TimeoutException(
            "No cluster leader: leadership was lost before the write was committed; the write may or may not take effect"));
        _proposals.FailAll(failure);
        _waiting.Clear();
        _unsure.Clear();
        FailReads(failure);
    }

    private sealed class ChangeWaiter(ConfChange change, Predicate<ConfState> reached, TaskCompletionSource done, long since)
    {
        public ConfChange Change => change;

        public Predicate<ConfState> Reached => reached;

        public TaskCompletionSource Done => done;

        /// <summary>In ticks.</summary>
        public long Since => since;

        public bool IsProposed { get; set; }
    }
}
