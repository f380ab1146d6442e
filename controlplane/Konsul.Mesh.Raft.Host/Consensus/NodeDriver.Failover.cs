using System.Collections.Immutable;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// Fast failover: campaigns as soon as the leader's connection drops, without waiting for the election timeout. Servers campaign in ID
/// order and pause after granting a vote, so split votes are rare. After one, the first server retries while the next still waits.
/// </summary>
internal sealed partial class NodeDriver
{
    /// <summary>Unanswered campaigns before backoff starts.</summary>
    private const int QuickCampaigns = 4;

    /// <summary>The leader whose connection was lost; 0 for none.</summary>
    private ulong _lost;
    private long _lostAt;
    private int _campaignIn;
    private int _campaigns;

    /// <summary>
    /// If the peer was the leader, it may have exited. If it is alive, the other servers still hear it and reject the campaign.
    /// </summary>
    public void ConnectionLost(ulong id)
    {
        _disconnectedAt[id] = _ticks;
        if (id != _leader || id == _lost || IsLeader)
        {
            return;
        }

        (_lost, _lostAt, _campaigns, _campaignIn) = (id, _ticks, 0, CampaignRank(id) * _timing.FailoverTicks);
        _node.ForgetLeader();
        if (_campaignIn == 0)
        {
            RequestVotes();
        }
    }

    /// <summary>The number of voters that campaign before this one.</summary>
    private int CampaignRank(ulong lost) => _members.Voters.Union(_members.VotersOutgoing).Count(v => v != lost && v < _node.Id);

    private void WatchLostLeader()
    {
        if (_lost == 0)
        {
            return;
        }

        var isBack = _leader == _lost && _lastHeard.GetValueOrDefault(_lost) > _lostAt + _timing.LateTicks;
        if (isBack || (_leader != 0 && _leader != _lost) || _ticks - _lostAt > _timing.FailoverLimitTicks)
        {
            _lost = 0;
            return;
        }

        if (_leader == _lost)
        {
            // A late message on another connection was sent before the disconnect; it does not show that the leader is alive.
            _node.ForgetLeader();
        }

        if (--_campaignIn < 0)
        {
            RequestVotes();
        }
    }

    private void RequestVotes()
    {
        if (!MayCampaign)
        {
            return;
        }

        // Another server may notice the loss a moment later, and refuse until then.
        _node.Campaign();
        _campaignIn = (_campaigns++ / QuickCampaigns) + _jitter.Next(2);
    }

    /// <summary>Delays the next campaign. An election takes two disk syncs, and restarting it would discard its votes.</summary>
    private void DelayCampaign() => _campaignIn = Math.Max(_campaignIn, _timing.CandidateTicks);

    /// <summary>Delays the next campaign after granting a vote to another candidate.</summary>
    private void WatchGrants(ImmutableArray<Message> answers)
    {
        if (answers.Any(a => a is { Type: MessageType.VoteResp or MessageType.PreVoteResp, Reject: false } && a.To != _node.Id))
        {
            DelayCampaign();
        }
    }

    /// <summary>After a split vote, the candidate that is first in order retries immediately and gets the other's vote.</summary>
    private void WatchRefusal(Message message)
    {
        if (message is { Type: MessageType.VoteResp, Reject: true } && _lost != 0 && _role == RaftRole.Candidate && message.Term == _term)
        {
            _campaignIn = Math.Min(_campaignIn, CampaignRank(_lost) * _timing.FailoverTicks);
        }
    }
}
