using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Core;
using Konsul.Mesh.Raft.Membership;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// Drives one <see cref="RaftNode"/>: feeds it messages, ticks, proposals and reads, and dispatches its output. Single-threaded, with no
/// clock, locks or I/O, so that a simulation can run it.
/// </summary>
internal sealed partial class NodeDriver
{
    private readonly RaftNode _node;
    private readonly INodeEffects _effects;
    private readonly ProposalTable _proposals;
    private readonly ReadWaiters _waiters;
    private readonly DriverTiming _timing;
    private readonly IJitter _jitter;
    private readonly HostRules _rules;
    private readonly StorageMonitor _storage;
    private readonly ElectionPatience _patience;
    private ulong _leader;
    private ulong _term;
    private RaftRole _role;
    private ConfState _members;

    public NodeDriver(RaftNode node, INodeEffects effects, ProposalTable proposals, ReadWaiters waiters, DriverTiming timing, IJitter jitter, HostRules rules)
    {
        (_node, _effects, _proposals, _waiters, _timing, _jitter, _rules) = (node, effects, proposals, waiters, timing, jitter, rules);
        _storage = new StorageMonitor(timing.StallTicks);
        _patience = new ElectionPatience(timing.MaxPatienceTicks);
        var status = node.Status();
        (_leader, _role, _term, _members) = (status.SoftState.Leader, status.SoftState.Role, status.HardState.Term, status.Members);
    }

    public RaftNode Node => _node;

    public ulong Leader => _leader;

    public ulong Term => _term;

    public RaftRole Role => _role;

    public bool IsLeader => _role == RaftRole.Leader;

    public ConfState Members => _members;

    public LogFault Fault => _storage.Fault;

    /// <inheritdoc cref="LogStatus.IsBehind"/>
    public bool IsBehind => _storage.IsBehind;

    /// <summary>
    /// A server that cannot write would win votes that it cannot use. One that is still writing a vote would start the next election
    /// before this one can end.
    /// </summary>
    private bool MayCampaign =>
        _node.IsTermDurable && !_storage.HasDiskFault && !(_role == RaftRole.Candidate && _patience.IsWaiting(_ticks));

    public RaftStatus Status() => _node.Status();

    /// <summary>The core's <see cref="RaftNode.TicksToDeadline"/>, or 1 while the driver counts ticks for a retry or a timeout.</summary>
    public int TicksToDeadline()
    {
        var isFailingOver = _leader == 0 || _lost != 0 || _transfer is not null;
        var isRetrying = _pendingReads.Count > 0 || _retryForwardsIn > 0 || _changes.Count > 0;
        return isFailingOver || isRetrying ? 1 : _node.TicksToDeadline();
    }

    public void Tick()
    {
        // Except on a leader, the core's clock only runs the election timer.
        if (IsLeader || MayCampaign)
        {
            _node.Tick();
        }

        _ticks++;
        _storage.Observe(_ticks, _node.Position, _node.IsTermDurable);
        HandOverIfFaulty();
        WatchLostLeader();
        RetryReads();
        RetryForwards();
        ProposeChanges();
        WatchLeadership();
    }

    /// <summary>Handles a peer's message. <see cref="Message.From"/> must already be verified.</summary>
    public StepResult Receive(Message message)
    {
        _heard.Add(message.From);
        _lastHeard[message.From] = _ticks;
        WatchRefusal(message);
        _patience.OnMessage(message, _ticks);
        var declinesLeadership = message.Type == MessageType.TimeoutNow && Fault != LogFault.None;
        return declinesLeadership ? StepResult.Ok : _node.Step(message);
    }

    /// <summary>From the append or the apply loop.</summary>
    public void Local(Message message) => _node.Step(message);

    public void SetDiskFull(bool isFull) => _storage.IsDiskFull = isFull;

    public void Unreachable(ulong id) => _node.ReportUnreachable(id);

    public void SnapshotSent(ulong id, bool succeeded) => _node.ReportSnapshot(id, succeeded);

    /// <summary>Call after each loop iteration: starts queued requests and dispatches the core's output.</summary>
    public void Pump()
    {
        Drain();
        RefuseRequestsIfFaulty();
        StartReads();
        StartProposals();
        Drain();
    }

    /// <summary>Applies a committed membership change. Call before applying any later entry.</summary>
    public ConfState ApplyConfChange(ConfChange change, ulong index)
    {
        return _members = _node.ApplyConfChange(change, index);
    }

    /// <summary>Handles every Ready, leaving term, role and leader in sync with the core.</summary>
    private void Drain()
    {
        while (_node.HasReady)
        {
            Handle(_node.TakeReady());
        }
    }

    private void Handle(Ready ready)
    {
        UpdateLeadership(ready);
        foreach (var read in ready.ReadStates)
        {
            FinishRead(read);
        }

        foreach (var message in ready.Messages)
        {
            switch (message.To)
            {
                case LocalTarget.Append:
                    WatchGrants(message.Responses);
                    _effects.Append(message);
                    break;
                case LocalTarget.Apply:
                    _effects.Apply(message);
                    break;
                default:
                    _effects.Send(message);
                    break;
            }
        }
    }

    /// <summary>Notices a new term, role or leader.</summary>
    private void UpdateLeadership(Ready ready)
    {
        var (leader, role) = ready.SoftState ?? new SoftState(_leader, _role);
        var term = ready.HardState?.Term ?? _term;
        if (leader == _leader && term == _term && role == _role)
        {
            return;
        }

        var isNews = leader != _leader;
        if (isNews)
        {
            LeaderChanged(leader);
        }

        (_leader, _term, _role) = (leader, term, role);
        if (role == RaftRole.Candidate)
        {
            DelayCampaign();
            _patience.OnCampaign(term, _ticks);
        }

        if (isNews && leader != 0)
        {
            _patience.OnLeaderElected();
            RetryForwardsNow();
        }

        _effects.LeadershipChanged();
    }
}
