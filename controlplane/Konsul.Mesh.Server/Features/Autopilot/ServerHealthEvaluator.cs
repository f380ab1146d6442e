using System.Collections.Immutable;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Autopilot;

/// <summary>Evaluates server health from the log's status, remembering only when each result last changed. The leader polls it.</summary>
/// <param name="distrusted">IDs of servers whose state has or may have diverged. They are always unhealthy.</param>
internal sealed class ServerHealthEvaluator(Func<ImmutableSortedSet<string>> distrusted, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (bool Healthy, DateTimeOffset Since, long At)> _verdicts = [];

    public ClusterHealth Evaluate(ConsensusStatus consensus, ClusterView cluster)
    {
        var leader = consensus.Members.FirstOrDefault(m => m.IsLeader);
        return Evaluate(consensus.Members.Select(m => (ServerId.Format(m.Id), m, IsHealthy(m, leader, cluster.Autopilot))), cluster);
    }

    /// <summary>For the etcd log: no server votes, and every present server is healthy while there is a leader.</summary>
    /// <param name="leader">The leader's ID; empty if there is none.</param>
    /// <param name="present">IDs of servers with a live lease.</param>
    /// <param name="cluster">All servers that have joined and not been removed.</param>
    public ClusterHealth Evaluate(string leader, IReadOnlySet<string> present, ClusterView cluster) =>
        Evaluate(
            cluster.Servers.Select(s =>
            {
                var isThere = present.Contains(s.Id);
                return (s.Id, new MemberStatus(0, IsVoter: false) { IsLeader = s.Id == leader, SinceContact = isThere ? TimeSpan.Zero : null }, isThere && leader.Length > 0);
            }),
            cluster);

    private ClusterHealth Evaluate(IEnumerable<(string Id, MemberStatus Status, bool IsHealthy)> members, ClusterView cluster)
    {
        var (now, wrong) = (time.GetUtcNow(), distrusted());
        lock (_lock)
        {
            var health = new ClusterHealth([.. members.Select(m => Describe(m.Id, m.Status, cluster.Server(m.Id), m.IsHealthy && !wrong.Contains(m.Id), now))]);
            foreach (var gone in _verdicts.Keys.Except(health.Servers.Select(s => s.Id)).ToList())
                _verdicts.Remove(gone);
            return health;
        }
    }

    /// <summary>In contact, not stalled, and not too far behind. Without a leader no server is healthy.</summary>
    private static bool IsHealthy(MemberStatus member, MemberStatus? leader, AutopilotConfig config) =>
        leader is not null && !member.IsStalled
        && (member.IsLeader || (member.SinceContact <= config.LastContactThreshold && member.LastIndex + config.MaxTrailingLogs >= leader.LastIndex));

    private ServerHealth Describe(string id, MemberStatus member, ServerMember? known, bool healthy, DateTimeOffset now)
    {
        if (!_verdicts.TryGetValue(id, out var verdict) || verdict.Healthy != healthy)
            _verdicts[id] = verdict = (healthy, now, time.GetTimestamp());
        return new ServerHealth
        {
            Id = id,
            Name = known?.Name ?? "",
            Address = known?.RaftAddress ?? "",
            Version = known?.Version ?? "",
            IsLeader = member.IsLeader,
            IsVoter = member.IsVoter,
            IsHealthy = healthy,
            SinceContact = member.SinceContact,
            LastIndex = member.LastIndex,
            LastTerm = member.LastTerm,
            StableSince = verdict.Since,
            StableFor = time.GetElapsedTime(verdict.At),
        };
    }
}
