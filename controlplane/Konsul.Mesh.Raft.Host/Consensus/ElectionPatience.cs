namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// Lets a candidate wait for voters with slow disks. A vote is sent only once it is durable. If that takes longer than the election
/// timeout, every election is given up before its votes arrive. So a late vote makes the next election wait twice as long as it took.
/// </summary>
internal sealed class ElectionPatience(int maxTicks)
{
    private ulong _term;
    private long _startedAt;
    private long _ticks;

    public void OnCampaign(ulong term, long now) => (_term, _startedAt) = (term, now);

    public void OnMessage(Message message, long now)
    {
        if (message is { Type: MessageType.VoteResp, Reject: false } && message.Term == _term)
        {
            _ticks = Math.Clamp(2 * (now - _startedAt), _ticks, maxTicks);
        }
    }

    public void OnLeaderElected() => (_term, _ticks) = (0, 0);

    /// <summary>Whether the current election's votes may still be on their way.</summary>
    public bool IsWaiting(long now) => now - _startedAt < _ticks;
}
