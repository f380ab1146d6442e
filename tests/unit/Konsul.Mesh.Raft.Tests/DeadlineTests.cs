using Konsul.Mesh.Raft.Tests.Cluster;

namespace Konsul.Mesh.Raft.Tests;

/// <summary>An owner sleeps until a node's deadline, so no earlier tick may have an effect.</summary>
public sealed class DeadlineTests
{
    [Fact]
    public void IdleNodes_SleepUntilTheNextHeartbeatIsDueOrMissed()
    {
        var (three, alone) = (new TestCluster(3, Defaults).Elect(1), new TestCluster(1, Defaults).Elect(1));

        int[] deadlines = [three[1].Raft.TicksToDeadline(), three[2].Raft.TicksToDeadline(), alone[1].Raft.TicksToDeadline()];

        Assert.Equal([5, 10, 40], deadlines);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 1)]
    [InlineData(3, 0)]
    public void TicksBeforeTheDeadline_ProduceNothing_ThroughPartitionsAndElections(int voters, int learners)
    {
        var (cluster, random, quietTicks) = (new TestCluster(voters, Defaults, learners).Elect(1), new Random(1), 0);
        for (var round = 0; round < 2000; round++)
        {
            var id = (ulong)random.Next(1, voters + learners + 1);
            if (round % 200 == 100)
            {
                cluster.Heal().Isolate(id);
            }

            var node = cluster[id].Raft;
            for (var left = node.TicksToDeadline(); left > 1; left--, quietTicks++)
            {
                node.Tick();
                Assert.False(node.HasReady, $"round {round}, {left} ticks before the deadline: {cluster}");
            }

            cluster.Tick(id, 1).Settle();
        }

        Assert.InRange(quietTicks, 1000, int.MaxValue);
    }

    private static RaftOptions Defaults(RaftOptions options) => options with { ElectionTicks = 40, HeartbeatTicks = 5 };
}
