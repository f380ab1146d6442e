using Konsul.Mesh.Raft.Tests.Cluster;

namespace Konsul.Mesh.Raft.Tests.Regressions;

/// <summary>A follower whose disk is put back to an earlier copy (etcd #10166, #13509).</summary>
public sealed class RestoredDiskTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Follower_CatchesUpUnderTheSameLeader_AndThenVotesAgain(bool isCompacted, bool writesAsynchronously)
    {
        var cluster = new TestCluster(3, o => o with { AsyncStorageWrites = writesAsynchronously }).Elect(1);
        var (copy, again, term) = (cluster[2].CopyDisk(), cluster[2].CopyDisk(), cluster[1].Status.HardState.Term);
        cluster.Propose(1, "a").Propose(1, "b").Settle();
        if (isCompacted)
        {
            cluster[1].Compact(trailing: 0);
        }

        cluster[2].RestartOn(copy);
        cluster.TickAll(3);
        cluster[2].RestartOn(again);
        cluster.TickAll(3);

        Assert.Equal((cluster[1].AppliedIndex, term), (cluster[2].AppliedIndex, cluster.Leader!.Status.HardState.Term));
        Assert.Equal(default, cluster[2].Disk.HardState.CatchUpTo);
        cluster.Isolate(1).Elect(3);
    }

    [Fact]
    public void Follower_ThatKnowsOfItsLoss_DoesNotCampaignEvenIfAsked_AndForgetsASilentLeader()
    {
        var cluster = new TestCluster(3).Elect(1);
        var (copy, term) = (cluster[2].CopyDisk(), cluster[1].Status.HardState.Term);
        cluster.Propose(1, "a").Settle();
        cluster[2].RestartOn(copy);
        cluster.Tick(1, 1).Deliver(m => m.Type == MessageType.Heartbeat);

        cluster[2].Raft.Step(new Message { Type = MessageType.TimeoutNow, From = 1, To = 2, Term = term });
        cluster.Tick(2, 40);

        Assert.Empty(cluster.Take(m => m is { From: 2, Type: MessageType.Vote or MessageType.PreVote }));
        Assert.Equal(0UL, cluster[2].Raft.Core.Leader);
    }

    [Fact]
    public void Report_ThatArrivesAgainAfterTheFollowerHasCaughtUp_DoesNoHarm()
    {
        var cluster = new TestCluster(3).Elect(1);
        var copy = cluster[2].CopyDisk();
        cluster.Propose(1, "a").Settle();
        cluster[2].RestartOn(copy);
        cluster.Tick(1, 1).Deliver(m => m.Type == MessageType.Heartbeat);
        var report = Assert.Single(cluster.Take(m => m is { Type: MessageType.HeartbeatResp, Reject: true }));

        cluster[1].Raft.Step(report);
        cluster.Settle();
        cluster[1].Raft.Step(report);
        cluster.Isolate(3).Propose(1, "b").Settle();

        Assert.Equal(["a", "b"], cluster.Texts(2));
    }

    [Fact]
    public void Heartbeat_OfAnEarlierRelease_ShowsTheLossByItsCommitIndex()
    {
        var cluster = new TestCluster(3).Elect(1);
        var term = cluster[1].Status.HardState.Term;

        cluster[2].Raft.Step(new Message { Type = MessageType.Heartbeat, From = 1, To = 2, Term = term, Commit = 9 });
        cluster.Pump(2);

        Assert.Equal((term, 9UL), (cluster[2].Disk.HardState.CatchUpTo.Term, cluster[2].Disk.HardState.CatchUpTo.Index));
    }
}
