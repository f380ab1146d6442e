namespace Konsul.Mesh.Raft.Core;

/// <summary>Message dispatch: term checks, then role-independent handling, then the role's handler.</summary>
internal sealed partial class RaftCore
{
    /// <summary>1 in a request for a vote: the leader asked for this election.</summary>
    private const ulong TransferContext = 1;

    public StepResult Step(Message message)
    {
        LearnCommit(message);
        if (message.Term > Term)
        {
            if (IsHeldBackByLease(message))
            {
                return StepResult.Ok;
            }

            LearnTerm(message);
        }
        else if (message.Term != 0 && message.Term < Term
            && (message.Type != MessageType.StorageAppendResp || Has(RaftRules.IgnoreStaleAppendResp)))
        {
            HandleStaleTerm(message);
            return StepResult.Ok;
        }

        switch (message.Type)
        {
            case MessageType.Hup:
                Hup(_options.PreVote ? Campaign.PreVote : Campaign.Election);
                return StepResult.Ok;
            case MessageType.StorageAppendResp:
                if (message.Index != 0)
                {
                    Log.Unstable.StableTo(new EntryId(message.LogTerm, message.Index));
                }

                AppliedSnapshot(message.Snapshot);
                return StepResult.Ok;
            case MessageType.StorageApplyResp:
                AppliedEntries(message.Entries.AsSpan());
                return StepResult.Ok;
            case MessageType.Vote or MessageType.PreVote:
                HandleVoteRequest(message);
                return StepResult.Ok;
            default:
                return Role switch
                {
                    RaftRole.Leader => StepLeader(message),
                    RaftRole.Follower => StepFollower(message),
                    _ => StepCandidate(message),
                };
        }
    }

    /// <summary>Ignores vote requests while the leader is in contact, except for a transfer or the leader's own request.</summary>
    private bool IsHeldBackByLease(Message message)
    {
        if (message.Type is not (MessageType.Vote or MessageType.PreVote))
        {
            return false;
        }

        var isForced = message.Context == TransferContext && Has(RaftRules.TransferOverridesLease);
        var knowsLeader = Leader != 0 && Leader != message.From;
        var isInLease = _options.CheckQuorum && Has(RaftRules.LeaseIgnoresVotes)
            && ((knowsLeader && _electionElapsed < _options.ElectionTicks) || _voteGraceTicks > 0);
        if (isForced || !isInLease)
        {
            return false;
        }

        var last = Log.LastId;
        _trace.Info(
            $"{Id:x} [logterm: {last.Term}, index: {last.Index}, vote: {Vote:x}] ignored Msg{message.Type} from {message.From:x} "
            + $"[logterm: {message.LogTerm}, index: {message.Index}] at term {Term}: lease is not expired "
            + $"(remaining ticks: {_options.ElectionTicks - _electionElapsed})");
        return true;
    }

    private void LearnTerm(Message message)
    {
        // A pre-vote asks about a term that may never come.
        if (message.Type == MessageType.PreVote || (message.Type == MessageType.PreVoteResp && !message.Reject))
        {
            return;
        }

        _trace.Info(
            $"{Id:x} [term: {Term}] received a Msg{message.Type} message with higher term from {message.From:x} [term: {message.Term}]");
        var isFromLeader = message.Type is MessageType.App or MessageType.Heartbeat or MessageType.Snap;
        BecomeFollower(message.Term, isFromLeader ? message.From : 0);
    }

    private void HandleStaleTerm(Message message)
    {
        switch (message.Type)
        {
            // A stale leader gets no vote requests now, so it can learn the newer term only from a response.
            case MessageType.App or MessageType.Heartbeat
                when (_options.CheckQuorum || _options.PreVote) && Has(RaftRules.LowerTermAppIsAnswered):
                Send(new Message { Type = MessageType.AppResp, To = message.From });
                break;

            // Without a response, a node with an older term and longer log would deadlock with one with a newer term and shorter log.
            case MessageType.PreVote when Has(RaftRules.PreVoteRejectionCarriesTerm):
                TraceVote("rejected", message);
                RefuseVote(message);
                break;

            // The written entries may have been replaced since. A snapshot is committed, so it stays valid.
            case MessageType.StorageAppendResp:
                if (message.Index != 0)
                {
                    _trace.Info(
                        $"{Id:x} [term: {Term}] ignored entry appends from a MsgStorageAppendResp message with lower term [term: {message.Term}]");
                }

                AppliedSnapshot(message.Snapshot);
                break;
            default:
                _trace.Info(
                    $"{Id:x} [term: {Term}] ignored a Msg{message.Type} message with lower term from {message.From:x} [term: {message.Term}]");
                break;
        }
    }

    /// <summary>Learners vote too: one may be unaware of its promotion, and its vote may be needed before it can find out.</summary>
    private void HandleVoteRequest(Message message)
    {
        var canVote = Vote == message.From
            || (Vote == 0 && Leader == 0)
            || (message.Type == MessageType.PreVote && message.Term > Term)
            || !Has(RaftRules.VoteOncePerTerm);
        var candidate = new EntryId(message.LogTerm, message.Index);
        if (!canVote || Abstains || (Has(RaftRules.VoteNeedsUpToDateLog) && !Log.IsUpToDate(candidate)))
        {
            TraceVote("rejected", message);
            RefuseVote(message);
            return;
        }

        // Use the request's term: the candidate would drop a response with an older one.
        TraceVote("cast", message);
        Send(new Message { Type = message.Type.VoteResponse(), To = message.From, Term = message.Term });
        if (message.Type == MessageType.Vote)
        {
            _electionElapsed = 0;
            Vote = message.From;
        }
    }

    private void RefuseVote(Message request)
    {
        var known = Has(RaftRules.VoteRefusalTellsCommit) ? new EntryId(Log.TermOrZero(Log.Committed), Log.Committed) : default;
        Send(new Message
        {
            Type = request.Type.VoteResponse(),
            To = request.From,

            // A node that began with a given log may still be at term 0, which no message can carry.
            Term = Math.Max(Term, 1),
            Reject = true,
            Commit = known.Index,
            LogTerm = known.Term,
        });
    }

    /// <summary>Learns the commit index from a vote rejection. It is valid regardless of term or sender.</summary>
    private void LearnCommit(Message message)
    {
        if (message.Type is not (MessageType.VoteResp or MessageType.PreVoteResp) || !message.Reject || Role == RaftRole.Leader)
        {
            return;
        }

        // A campaign with an outdated configuration would count the wrong votes.
        var isNews = Log.TryCommit(new EntryId(message.LogTerm, message.Commit), ifMatches: true);
        if (isNews && Role != RaftRole.Follower && Has(RaftRules.CampaignNeedsAppliedConfig) && Log.HasUnappliedConfChange())
        {
            BecomeFollower(Term, 0);
        }
    }

    private void TraceVote(string what, Message message)
    {
        var last = Log.LastId;
        var link = what == "cast" ? "for" : "from";
        _trace.Info(
            $"{Id:x} [logterm: {last.Term}, index: {last.Index}, vote: {Vote:x}] {what} Msg{message.Type} {link} {message.From:x} "
            + $"[logterm: {message.LogTerm}, index: {message.Index}] at term {Term}");
    }
}
