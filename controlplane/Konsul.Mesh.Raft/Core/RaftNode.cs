using System.Collections.Immutable;
using Konsul.Mesh.Raft.Diagnostics;
using Konsul.Mesh.Raft.Membership;

namespace Konsul.Mesh.Raft.Core;

/// <summary>
/// One node of a group, as a pure function: messages, ticks and requests in, <see cref="Ready"/> out. One owner calls it, one call at a time; no
/// call waits. The owner stores, sends and applies what Ready says, then either delivers the responses of the StorageAppend and StorageApply
/// messages (asynchronous storage writes) or calls <see cref="Advance"/>.
/// </summary>
/// <remarks>Any <see cref="RaftInvariantException"/> means that disk or code is broken: the owner stops the node for good.</remarks>
public sealed partial class RaftNode
{
    private readonly RaftOptions _options;
    private readonly RaftCore _core;
    private readonly RaftInvariants _invariants;
    private readonly ulong _readEpoch;
    private uint _readCount;

    /// <exception cref="ArgumentException">A setting is invalid; the message names it.</exception>
    /// <exception cref="RaftInvariantException">The stored state is inconsistent.</exception>
    public RaftNode(RaftOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
        _core = new RaftCore(options);
        _invariants = new RaftInvariants(_core);
        _readEpoch = (ulong)options.ReadEpoch << 32;
        (_softState, _hardState) = (_core.SoftState, _core.HardState);
    }

    public ulong Id => _options.Id;

    public LogPosition Position
    {
        get
        {
            var log = _core.Log;
            var durable = log.Unstable.Snapshot is null ? log.Unstable.Offset - 1 : 0;
            return new LogPosition(log.LastIndex, durable, log.Committed, log.Applied);
        }
    }

    /// <summary>False from a change of term until the storage has written it, together with any vote that began it.</summary>
    public bool IsTermDurable => _options.Storage.HardState.Term >= _core.Term;

    /// <summary>For tests that look at every step.</summary>
    internal RaftCore Core => _core;

    /// <summary>Advances the clock. Leases require the owner to replay all missed ticks first after a pause.</summary>
    public void Tick() => _core.Tick();

    /// <summary>The first coming tick that may have an effect, counted from 1. An idle owner can sleep until then.</summary>
    public int TicksToDeadline() => _core.TicksToDeadline();

    /// <summary>A message of another node, or a response that Ready carried.</summary>
    public StepResult Step(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        var check = MessageCheck.Validate(message, _options, _core.Term, _core.Tracker);
        return check.IsOk ? _core.Step(message) : check;
    }

    /// <summary>Proposes a command. Ok means that it is on its way, not that it will be committed.</summary>
    public StepResult Propose(ReadOnlyMemory<byte> data)
    {
        if (data.IsEmpty)
        {
            return StepResult.Malformed("The proposal has no data.");
        }

        return _options.MaxProposalBytes > 0 && data.Length > _options.MaxProposalBytes
            ? new StepResult(StepOutcome.TooLarge)
            : _core.Step(new Message { Type = MessageType.Prop, From = Id, Entries = [new Entry(0, 0, EntryType.Normal, data)] });
    }

    /// <summary>Proposes several commands at once: all or none, in this order, in one append. Each must be within the limit of one.</summary>
    public StepResult ProposeAll(IReadOnlyList<byte[]> commands)
    {
        ArgumentNullException.ThrowIfNull(commands);
        var entries = ImmutableArray.CreateBuilder<Entry>(commands.Count);
        foreach (var data in commands)
        {
            if (data.Length == 0)
            {
                return StepResult.Malformed("The proposal has no data.");
            }

            if (_options.MaxProposalBytes > 0 && data.Length > _options.MaxProposalBytes)
            {
                return new StepResult(StepOutcome.TooLarge);
            }

            entries.Add(new Entry(0, 0, EntryType.Normal, data));
        }

        return entries.Count == 0
            ? StepResult.Malformed("There are no entries to propose.")
            : _core.Step(new Message { Type = MessageType.Prop, From = Id, Entries = entries.MoveToImmutable() });
    }

    /// <summary>Proposes a configuration change. Refused when the leader knows already that it does not fit; an empty entry takes its place.</summary>
    public StepResult ProposeConfChange(ConfChange change) => ProposeConfChange(change, single: false);

    /// <summary>Activates an applied ConfChange or ConfChangeV2 entry. Skipped if a received snapshot already covers it.</summary>
    /// <returns>The configuration after it, to be kept with snapshots.</returns>
    public ConfState ApplyConfChange(ConfChange change, ulong index)
    {
        ArgumentNullException.ThrowIfNull(change);
        return _core.Apply(change, index);
    }

    /// <summary>
    /// Starts a linearizable read. The <see cref="ReadState"/> may never arrive, so fail the read on a leader or term change, or on a
    /// timeout.
    /// </summary>
    /// <param name="number">An increasing number that identifies the response.</param>
    public StepResult ReadIndex(out ulong number)
    {
        number = _readEpoch | ++_readCount;
        return _core.Step(new Message { Type = MessageType.ReadIndex, Context = number });
    }

    /// <summary>Hands the leadership over; given up after an election timeout. A follower passes the request on.</summary>
    public StepResult TransferLeader(ulong to) => _core.Step(new Message { Type = MessageType.TransferLeader, Context = to });

    /// <summary>
    /// Forgets the leader, so this follower can grant votes before the timeout. When the leader's connection drops, call this and then
    /// <see cref="Campaign"/>, and repeat after a few ticks while <see cref="RaftRole.PreCandidate"/>. With PreVote nothing happens unless
    /// a majority also lost the leader. Rejected with lease reads.
    /// </summary>
    public StepResult ForgetLeader() => _core.Step(new Message { Type = MessageType.ForgetLeader });

    /// <summary>Stands for election now, with a pre-vote if that is set. Does nothing on a leader, a learner or a node with changes to apply.</summary>
    public void Campaign() => _core.Step(new Message { Type = MessageType.Hup });

    /// <summary>Something sent to the peer may be lost.</summary>
    public void ReportUnreachable(ulong peer) => _core.Step(new Message { Type = MessageType.Unreachable, From = peer });

    /// <summary>How sending a snapshot to the peer ended.</summary>
    public void ReportSnapshot(ulong peer, bool ok) =>
        _core.Step(new Message { Type = MessageType.SnapStatus, From = peer, Reject = !ok });

    public RaftStatus Status()
    {
        var progress = _core.Role == RaftRole.Leader ? _core.Tracker.Progress : [];
        return new RaftStatus
        {
            Id = Id,
            HardState = _core.HardState,
            SoftState = _core.SoftState,
            Applied = _core.Log.Applied,
            FirstIndex = _core.Log.FirstIndex,
            LastIndex = _core.Log.LastIndex,
            Transferee = _core.Transferee,
            Members = _core.Tracker.Members,
            ElectionElapsed = _core.ElectionElapsed,
            Progress =
            [
                .. progress.Select(pair => new MemberProgress(
                    pair.Key,
                    pair.Value.Match,
                    pair.Value.Next,
                    pair.Value.State,
                    pair.Value.IsLearner,
                    pair.Value.IsPaused,
                    pair.Value.RecentActive,
                    pair.Value.PendingSnapshot,
                    pair.Value.Inflights.Count,
                    pair.Value.Inflights.Bytes,
                    RaftText.Progress(pair.Value))),
            ],
        };
    }

    internal StepResult ProposeConfChange(ConfChange change, bool single)
    {
        ArgumentNullException.ThrowIfNull(change);
        var (type, data) = ConfChangeCodec.Encode(change, single);
        return _core.Step(new Message { Type = MessageType.Prop, From = Id, Entries = [new Entry(0, 0, type, data)] });
    }

    /// <summary>Overrides the election timeout until it is next randomized.</summary>
    internal void SetElectionTimeout(int ticks) => _core.ElectionTimeout = ticks;
}
