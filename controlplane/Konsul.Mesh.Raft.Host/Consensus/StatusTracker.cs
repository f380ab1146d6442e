using System.Collections.Concurrent;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Storage;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Publishes the owner loop's view of leadership and membership to other threads, and tracks contact with peers.</summary>
internal sealed class StatusTracker(NodeDriver driver, RaftStorage storage, TimeSpan stallLimit, TimeProvider time)
{
    private readonly ConcurrentDictionary<ulong, long> _contacts = new();

    /// <summary>The followers' progress in this server's current time as the leader.</summary>
    private readonly Dictionary<ulong, StallTimer> _replication = [];
    private long _leaderHeard;
    private ulong _leaderId;
    private ConsensusStatus? _consensus;
    private LogStatus _status = MakeStatus(driver, storage);

    public LogStatus Status => Volatile.Read(ref _status);

    public ConsensusStatus Consensus => Volatile.Read(ref _consensus) ?? new ConsensusStatus { Self = NodeId };

    public ulong Leader => Volatile.Read(ref _leaderId);

    /// <summary>The index of the last durable membership change.</summary>
    public ulong ConfigurationIndex { get; set; }

    private ulong NodeId => storage.Identity.NodeId;

    public void RecordContact(Message message)
    {
        var now = time.GetTimestamp();
        _contacts[message.From] = now;
        if (message.From == Volatile.Read(ref _leaderId))
        {
            Volatile.Write(ref _leaderHeard, now);
        }
    }

    public TimeSpan? SinceLeaderContact(LogStatus status) => status switch
    {
        { Role: LogRole.Leader } => TimeSpan.Zero,
        _ when Volatile.Read(ref _leaderHeard) is var heard and not 0 => time.GetElapsedTime(heard),
        _ => null,
    };

    public void PublishStatus() => Volatile.Write(ref _status, MakeStatus(driver, storage));

    public void PublishStopped(string failure) =>
        Volatile.Write(ref _status, MakeStatus(driver, storage) with { Role = LogRole.Stopped, Leader = "", Failure = failure });

    public void PublishLeadership()
    {
        Volatile.Write(ref _leaderId, driver.Leader);
        _replication.Clear();
        PublishStatus();
        PublishConsensus();
    }

    /// <summary>Publishes membership and, on the leader, replication progress. Runs on the owner loop several times a second.</summary>
    public void PublishConsensus()
    {
        var (status, now) = (driver.Status(), time.GetTimestamp());
        var members = status.Members;
        var ids = members.Voters.Union(members.VotersOutgoing).Union(members.Learners).Union(members.LearnersNext).Order();
        _consensus = new ConsensusStatus
        {
            Self = NodeId,
            Leader = status.SoftState.Leader,
            Term = status.HardState.Term,
            ConfigurationIndex = ConfigurationIndex,
            Members = [.. ids.Select(id => Describe(id, status, now))],
        };
    }

    private static LogStatus MakeStatus(NodeDriver driver, RaftStorage storage) => new()
    {
        NodeId = ServerId.Format(storage.Identity.NodeId),
        Role = driver.IsLeader ? LogRole.Leader : LogRole.Follower,
        Term = driver.Term,
        Leader = driver.Leader == 0 ? "" : ServerId.Format(driver.Leader),
        CommitIndex = storage.HardState.Commit,
        Fault = driver.Fault,
        IsBehind = driver.IsBehind,
    };

    private MemberStatus Describe(ulong id, RaftStatus status, long now)
    {
        var progress = status.Progress.FirstOrDefault(p => p.Id == id);
        var match = id == NodeId ? storage.LastIndex : progress.Match;
        if (storage.TryGetTerm(match, out var term) != LogRead.Ok && match > storage.LastIndex)
        {
            // A follower's disk was faster than this leader's, which appends in its own term only.
            term = status.HardState.Term;
        }

        return new MemberStatus(id, status.Members.Voters.Contains(id))
        {
            IsLeader = id == status.SoftState.Leader,
            LastIndex = match,
            LastTerm = term,
            IsStalled = id == NodeId ? driver.Fault != LogFault.None : driver.IsLeader && HasStalled(id, match, status.LastIndex, now),
            SinceContact = id == NodeId ? TimeSpan.Zero
                : _contacts.TryGetValue(id, out var heard) ? time.GetElapsedTime(heard, now) : null,
        };
    }

    private bool HasStalled(ulong follower, ulong match, ulong lastIndex, long now)
    {
        if (!_replication.TryGetValue(follower, out var timer))
        {
            _replication[follower] = timer = new StallTimer((long)(stallLimit.TotalSeconds * time.TimestampFrequency));
        }

        timer.Observe(now, match, hasWork: match < lastIndex);
        return timer.IsStalled;
    }
}
