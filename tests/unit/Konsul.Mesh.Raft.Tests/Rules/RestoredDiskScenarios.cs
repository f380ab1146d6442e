using Konsul.Mesh.Raft.Tests.Cluster;

namespace Konsul.Mesh.Raft.Tests.Rules;

/// <summary>The <see cref="RuleScenarios"/> in which a follower's disk is put back to an earlier copy.</summary>
internal static class RestoredDiskScenarios
{
    /// <summary>Only 1 and 2 have stored an entry. 2 loses it and hears of that, but is restarted before it gets the entry again.</summary>
    public static bool CommittedEntrySurvivesTheLeader(RaftRules rules)
    {
        var cluster = new TestCluster(3, o => o with { Rules = rules }).Elect(1);
        var copy = cluster[2].CopyDisk();
        cluster.Isolate(3).Propose(1, "committed").Settle();
        cluster[2].RestartOn(copy);
        cluster.Tick(1, 1).Deliver(m => m.Type == MessageType.Heartbeat);
        cluster.Take(_ => true);
        cluster[2].Restart();

        var hasNoLeaderWithoutIt = cluster.Heal().Isolate(1).TickAll(60).Leader is null;
        cluster.Heal().TickAll(60);
        return hasNoLeaderWithoutIt && cluster.Nodes.Keys.All(id => cluster.Texts(id) is ["committed"]);
    }

    /// <summary>The copy is as long as the log that was acknowledged, but ends with entries that a later leader has replaced.</summary>
    public static bool EntryOfADeposedLeaderIsNotApplied(RaftRules rules)
    {
        var cluster = new TestCluster(3, o => o with { Rules = rules }).Elect(1);
        cluster.Isolate(1).Propose(1, "replaced").Propose(1, "replaced too").Settle();
        var copy = cluster[1].CopyDisk();
        cluster.Elect(2).Propose(2, "committed").Heal().Tick(2, 1).Settle();

        cluster[1].RestartOn(copy);
        cluster.Tick(2, 1).Settle();
        return cluster.Texts(1) is ["committed"];
    }
}
