namespace Konsul.Mesh.Raft.Core;

/// <summary>
/// Invariants checked between steps, in production too, so that a faulty node stops before harming others. Costs a few comparisons per
/// member and message.
/// </summary>
internal sealed class RaftInvariants(RaftCore core)
{
    private readonly SortedList<ulong, (ulong Match, int Losses)> _matches = [];
    private HardState _seen = core.HardState;
    private ulong _applied = core.Log.Applied;
    private bool _wasLeader;

    /// <exception cref="RaftInvariantException">An invariant is violated.</exception>
    public void Check()
    {
        var now = core.HardState;
        Require(now.Term >= _seen.Term, "the term decreased");
        Require(now.Term != _seen.Term || _seen.Vote == 0 || now.Vote == _seen.Vote, "the vote changed within a term");
        Require(now.Commit >= _seen.Commit, "the commit index decreased");
        CheckLog();
        if (core.Role == RaftRole.Leader)
        {
            CheckMembers(sameLeadership: _wasLeader && now.Term == _seen.Term);
        }

        (_seen, _applied, _wasLeader) = (now, core.Log.Applied, core.Role == RaftRole.Leader);
    }

    private void CheckLog()
    {
        var log = core.Log;
        Require(log.Applied >= _applied, "the applied index decreased");
        Require(log.Applied <= log.Applying && log.Applying <= log.Committed && log.Committed <= log.LastIndex, "applied, applying, committed, last");
        Require(log.Unstable.Snapshot is not null || log.FirstIndex <= log.Applied + 1, "the log was compacted past the applied index");
    }

    private void CheckMembers(bool sameLeadership)
    {
        if (!sameLeadership)
        {
            _matches.Clear();
        }

        for (var i = 0; i < core.Tracker.Progress.Count; i++)
        {
            var (id, progress) = (core.Tracker.Progress.GetKeyAtIndex(i), core.Tracker.Progress.GetValueAtIndex(i));
            Require(progress.Match < progress.Next, "the match index is not below the next index");
            Require(progress.Match <= core.Log.LastIndex, "the match index is beyond the end of the log");
            Require(progress.Match >= _matches.GetValueOrDefault(id).Match || HasJustLost(id), "the match index decreased within a term");
            Require(progress.Inflights.Count <= progress.Inflights.MaxMessages, "too many messages are in flight");
            Require(!progress.IsLearner || !core.Tracker.IsVoter(id), "a node is both a voter and a learner");
        }

        foreach (var message in core.Messages)
        {
            Require(
                message.Type != MessageType.Heartbeat || message.Term != core.Term || core.Tracker.Find(message.To) is not { } progress
                    || message.Commit <= progress.Match || HasJustLost(message.To),
                "a heartbeat's commit index exceeds the follower's match index");
        }

        _matches.Clear();
        for (var i = 0; i < core.Tracker.Progress.Count; i++)
        {
            var progress = core.Tracker.Progress.GetValueAtIndex(i);
            _matches.Add(core.Tracker.Progress.GetKeyAtIndex(i), (progress.Match, progress.Losses));
        }
    }

    /// <summary>Whether the follower has reported lost entries since the last check.</summary>
    private bool HasJustLost(ulong id) => core.Tracker.Find(id)?.Losses > _matches.GetValueOrDefault(id).Losses;

    private void Require(bool holds, string what)
    {
        if (!holds)
        {
            throw new RaftInvariantException($"Node {core.Id}: {what} ({core.HardState}, applied {core.Log.Applied}, last {core.Log.LastIndex}).");
        }
    }
}
