namespace Konsul.Mesh.Raft.Replication;

/// <summary>The leader's replication state for one follower.</summary>
internal sealed class Progress
{
    /// <summary>The highest index known to be the same on the follower, durably. Invariant: Match &lt; Next.</summary>
    public ulong Match { get; set; }

    /// <summary>The next entry to send; what lies between Match and Next is on its way.</summary>
    public ulong Next { get; set; }

    public ProgressState State { get; private set; }

    /// <summary>In <see cref="ProgressState.Snapshot"/>: the index of the snapshot that was sent.</summary>
    public ulong PendingSnapshot { get; set; }

    /// <summary>Heard from since the last check of the quorum.</summary>
    public bool RecentActive { get; set; }

    /// <summary>Appends are paused until an append or heartbeat response arrives.</summary>
    public bool FlowPaused { get; set; }

    public required Inflights Inflights { get; set; }

    public bool IsLearner { get; set; }

    /// <summary>The highest commit index told to the follower.</summary>
    public ulong SentCommit { get; set; }

    /// <summary>How often <see cref="ForgetMatch"/> was called, which is the only way for Match to decrease.</summary>
    public int Losses { get; private set; }

    public bool IsPaused => State == ProgressState.Snapshot || FlowPaused;

    public Progress Clone() => (Progress)MemberwiseClone();

    /// <summary>After a delivered snapshot, probing resumes just past its index.</summary>
    public void BecomeProbe()
    {
        var behind = State == ProgressState.Snapshot ? Math.Max(Match, PendingSnapshot) : Match;
        Enter(ProgressState.Probe);
        Next = behind + 1;
        SentCommit = Math.Min(SentCommit, Next - 1);
    }

    public void BecomeReplicate()
    {
        Enter(ProgressState.Replicate);
        Next = Match + 1;
    }

    public void BecomeSnapshot(ulong index)
    {
        Enter(ProgressState.Snapshot);
        PendingSnapshot = index;
        Next = index + 1;
        SentCommit = index;
    }

    /// <summary>Nothing is known of the follower's log any more. A snapshot that is on its way still serves.</summary>
    /// <param name="next">Where probing begins.</param>
    public void ForgetMatch(ulong next)
    {
        Match = 0;
        Losses++;
        if (State != ProgressState.Snapshot)
        {
            Enter(ProgressState.Probe);
            (Next, SentCommit) = (next, 0);
        }
    }

    /// <summary>An append with so many entries, from Next on, was sent.</summary>
    /// <param name="entries">How many; 0 for an append that only tells the commit index.</param>
    /// <param name="bytes">Their payload.</param>
    /// <param name="windowed">False disables the in-flight limit, for mutation tests only.</param>
    public void SentEntries(int entries, ulong bytes, bool windowed)
    {
        if (State == ProgressState.Replicate)
        {
            if (entries > 0)
            {
                Next += (ulong)entries;
                Inflights.Add(Next - 1, bytes);
            }

            FlowPaused = windowed && Inflights.IsFull;
        }
        else if (State == ProgressState.Probe)
        {
            FlowPaused |= entries > 0;
        }
        else
        {
            throw new RaftInvariantException("Cannot send entries to a follower that is waiting for a snapshot.");
        }
    }

    /// <summary>Whether telling this commit index could let the follower commit more than it was told already.</summary>
    public bool CanBumpCommit(ulong commit) => commit > SentCommit && SentCommit < Next - 1;

    /// <summary>The follower holds everything up to the index.</summary>
    /// <returns>False if the acknowledgement is stale.</returns>
    public bool MaybeUpdate(ulong index)
    {
        if (index <= Match)
        {
            return false;
        }

        Match = index;
        Next = Math.Max(Next, index + 1);
        FlowPaused = false;
        return true;
    }

    /// <summary>Handles a rejection of the append after <paramref name="rejected"/>, with a hint of where the logs may match.</summary>
    /// <returns>False when the refusal is stale: messages may arrive late or twice. Match never moves here.</returns>
    public bool MaybeDecrease(ulong rejected, ulong hint)
    {
        if (State == ProgressState.Replicate)
        {
            if (rejected <= Match)
            {
                return false;
            }

            Next = Match + 1;
            SentCommit = Math.Min(SentCommit, Next - 1);
            return true;
        }

        // One probe is out at a time, so an answer to any other is stale.
        if (Next - 1 != rejected)
        {
            return false;
        }

        Next = Math.Max(Math.Min(rejected, hint + 1), Match + 1);
        SentCommit = Math.Min(SentCommit, Next - 1);
        FlowPaused = false;
        return true;
    }

    private void Enter(ProgressState state)
    {
        FlowPaused = false;
        PendingSnapshot = 0;
        State = state;
        Inflights.Clear();
    }
}
