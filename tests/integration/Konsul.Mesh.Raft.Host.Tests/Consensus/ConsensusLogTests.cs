using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Raft.Host.Tests.Consensus;

public sealed class ConsensusLogTests
{
    [Fact]
    public async Task Propose_OneServer_IsAppliedAndSurvivesARestart()
    {
        await using var cluster = new TestCluster(1);
        var server = cluster.Servers[0];
        var first = await TestCluster.ProposeAsync(server, "a");
        Assert.Equal("a", first.Result);

        await server.StopAsync();
        server.Start();
        var second = await TestCluster.ProposeAsync(server, "b");

        Assert.Equal(["a", "b"], server.Machine.Commands);
        Assert.True(second.Index > first.Index && second.Term > first.Term);
    }

    [Fact]
    public async Task Propose_AtAnyOfThreeServers_IsAppliedOnAll_WithTheResultWhereItWasProposed()
    {
        await using var cluster = new TestCluster(3);
        await cluster.LeaderAsync();

        var results = new List<object?>();
        for (var i = 0; i < 30; i++)
        {
            results.Add((await TestCluster.ProposeAsync(cluster.Servers[i % 3], $"c{i}")).Result);
        }

        Assert.Equal(Enumerable.Range(0, 30).Select(i => $"c{i}"), results);
        await cluster.AgreeAsync();
        Assert.Equal(30, cluster.Servers[0].Machine.Commands.Count());
    }

    [Fact]
    public async Task ReadBarrier_AtAFollower_SeesEveryAcknowledgedWrite()
    {
        await using var cluster = new TestCluster(3);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Servers.First(s => s != leader);

        for (var i = 0; i < 50; i++)
        {
            await TestCluster.ProposeAsync(leader, $"w{i}");
            await follower.Log.ReadBarrierAsync();
            Assert.Equal($"w{i}", follower.Machine.Commands.Last());
        }
    }

    /// <summary>Regression: session renewals had no leader to go to for up to half a second after an election.</summary>
    [Fact]
    public async Task LeadershipChanged_MatchesTheClusterStatus()
    {
        await using var cluster = new TestCluster(3);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Servers.First(s => s != leader);
        var told = new TaskCompletionSource<ulong>();
        follower.Log.LeadershipChanged += status =>
        {
            if (status.Role == LogRole.Leader)
            {
                told.TrySetResult(follower.Log.Consensus.Leader);
            }
        };

        await cluster.LeadsAsync(follower);

        Assert.Equal(follower.Id, await told.Task.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task LeaderStops_UnderLoad_NothingAcknowledgedIsLostOrAppliedTwice()
    {
        await using var cluster = new TestCluster(3);
        var leader = await cluster.LeaderAsync();
        var others = cluster.Servers.Where(s => s != leader).ToArray();
        var acknowledged = 0;
        using var stop = new CancellationTokenSource();
        var clients = Enumerable.Range(0, 8).Select(c => Task.Run(async () =>
        {
            var mine = new List<string>();
            for (var i = 0; !stop.IsCancellationRequested; i++)
            {
                var command = $"{c}-{i}";
                try
                {
                    await TestCluster.ProposeAsync(others[c % 2], command);
                    mine.Add(command);
                    Interlocked.Increment(ref acknowledged);
                }
                catch (TimeoutException)
                {
                    // On a very busy machine: it may or may not have happened, and must not be tried again.
                }
            }

            return mine;
        })).ToList();
        await Eventually.HoldsAsync("some are acknowledged", () => Task.FromResult(Volatile.Read(ref acknowledged) > 200));

        await leader.StopAsync();
        await cluster.LeaderAsync(leader);
        var before = Volatile.Read(ref acknowledged);
        await Eventually.HoldsAsync("some more are acknowledged", () => Task.FromResult(Volatile.Read(ref acknowledged) > before + 200));
        await stop.CancelAsync();
        var all = (await Task.WhenAll(clients)).SelectMany(c => c).ToList();

        leader.Start();
        await cluster.AgreeAsync();
        var applied = cluster.Servers[0].Machine.Commands.ToList();
        Assert.Equal(applied.Count, applied.Distinct().Count());
        Assert.Empty(all.Except(applied));
    }

    [Fact]
    public async Task MajorityLost_WritesAndReadsFailWithNoLeader_AndGoOnWhenItIsBack()
    {
        await using var cluster = new TestCluster(3, timing: new DriverTiming());
        TestServer leader;
        Exception? write;
        do
        {
            // Rejected if the leader has changed by then: an entry that is in no log has a known outcome.
            cluster.Network.Heal();
            leader = await cluster.LeaderAsync();
            cluster.Network.Isolate(leader.Id);
            write = await Record.ExceptionAsync(() => leader.Log.ProposeAsync("lost"u8.ToArray()).AsTask().WaitAsync(Limit));
        }
        while (write is ProposalRefusedException);

        var later = await Assert.ThrowsAsync<ProposalRefusedException>(() => leader.Log.ProposeAsync("late"u8.ToArray()).AsTask().WaitAsync(Limit));
        var read = await Assert.ThrowsAsync<ProposalRefusedException>(() => leader.Log.ReadBarrierAsync().AsTask().WaitAsync(Limit));

        Assert.StartsWith("No cluster leader: ", Assert.IsType<TimeoutException>(write).Message, StringComparison.Ordinal);
        Assert.Equal((ProposalRefusal.NoLeader, ProposalRefusal.NoLeader), (later.Refusal, read.Refusal));
        await WriteAsync(await cluster.LeaderAsync(leader), "meanwhile");
        cluster.Network.Heal();
        await WriteAsync(leader, "after");
        await cluster.AgreeAsync();
        Assert.DoesNotContain("lost", cluster.Servers[0].Machine.Commands);

        // With short timeouts a response may be lost. Duplicate writes are harmless here.
        static Task WriteAsync(TestServer server, string command) =>
            Eventually.HoldsAsync($"{command} is written", async () => (await TestCluster.ProposeAsync(server, command)).Index > 0);
    }

    [Fact]
    public async Task Follower_FarBehind_GetsASnapshotAndGoesOn()
    {
        await using var cluster = new TestCluster(3, snapshotEvery: 20);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Servers.First(s => s != leader);
        await follower.StopAsync();

        for (var i = 0; i < 200; i++)
        {
            await TestCluster.ProposeAsync(leader, $"c{i}");
        }

        await leader.Log.SnapshotAsync();
        follower.Start();
        await cluster.AgreeAsync();

        Assert.True(follower.Machine.Restores > 0);
        Assert.Equal(200, follower.Machine.Commands.Count());
    }

    [Fact]
    public async Task Snapshot_ThatIsDue_WaitsWhileTheMachineDefersIt()
    {
        await using var cluster = new TestCluster(1, snapshotEvery: 5);
        var server = cluster.Servers[0];
        server.Machine.DefersSnapshot = true;
        for (var i = 0; i < 50; i++)
        {
            await TestCluster.ProposeAsync(server, $"c{i}");
        }

        Assert.Equal(0, server.Log.Status.SnapshotBytes);
        server.Machine.DefersSnapshot = false;
        await TestCluster.ProposeAsync(server, "last");

        await Eventually.TrueAsync(() => server.Log.Status.SnapshotBytes > 0, () => server.Log.Status);
    }

    [Fact]
    public async Task Restart_AfterSnapshots_RestoresAndReplaysTheRest()
    {
        await using var cluster = new TestCluster(1, snapshotEvery: 25);
        var server = cluster.Servers[0];
        for (var i = 0; i < 110; i++)
        {
            await TestCluster.ProposeAsync(server, $"c{i}");
        }

        await server.StopAsync();
        server.Start();
        await TestCluster.ProposeAsync(server, "last");

        Assert.Equal(1, server.Machine.Restores);
        Assert.Equal(111, server.Machine.Commands.Count());
    }

    [Fact]
    public async Task TransferLeadership_MovesIt_AndProposalsGoOn()
    {
        await using var cluster = new TestCluster(3);
        var leader = await cluster.LeaderAsync();
        var target = cluster.Servers.First(s => s != leader);
        await TestCluster.ProposeAsync(leader, "before");

        await cluster.LeadsAsync(target);

        await TestCluster.ProposeAsync(leader, "after");
        await cluster.AgreeAsync();
    }

    [Fact]
    public async Task Members_JoinVoteAndLeave()
    {
        await using var cluster = new TestCluster(1);
        var first = cluster.Servers[0];
        await TestCluster.ProposeAsync(first, "alone");
        var (second, third) = (cluster.Add(2), cluster.Add(3));

        await cluster.ChangeAsync(first, log => log.Membership.AddLearnerAsync(2, default));
        await cluster.AgreeAsync(first, second);
        await cluster.ChangeAsync(first, log => log.Membership.PromoteAsync(2, default));
        await cluster.ChangeAsync(first, log => log.Membership.AddLearnerAsync(3, default));
        await cluster.ChangeAsync(first, log => log.Membership.PromoteAsync(3, default));
        await TestCluster.ProposeAsync(third, "three of us");
        await cluster.AgreeAsync();
        await Eventually.HoldsAsync("all three vote", () => Task.FromResult(first.Log.Consensus.Members.Count(m => m.IsVoter) == 3));

        await cluster.ChangeAsync(third, log => log.RemoveAsync(1));
        await TestCluster.ProposeAsync(second, "without the first");
        await cluster.AgreeAsync(second, third);
        await Eventually.HoldsAsync("the first is no member", () => Task.FromResult(third.Log.Consensus.Members.All(m => m.Id != 1)));
        var stopped = await RefuseAsync(first);
        Assert.StartsWith("Server 0000000000000001 was removed from the cluster.", stopped.Message, StringComparison.Ordinal);
    }

    /// <summary>Simulates the handshake rejection of a removed server, since this cluster has no handshakes.</summary>
    private static Task<LogStoppedException> RefuseAsync(TestServer removed)
    {
        removed.Log.OnRemoved();
        return Assert.ThrowsAsync<LogStoppedException>(() => removed.Log.Completion.WaitAsync(Limit));
    }

    [Fact]
    public async Task Promote_ServerThatLagsBehind_IsRefusedAndSaysWhy()
    {
        await using var cluster = new TestCluster(1);
        var first = cluster.Servers[0];
        await TestCluster.ProposeAsync(first, "alone");
        cluster.Add(2);
        cluster.Network.Isolate(2);
        await first.Log.Membership.AddLearnerAsync(2, default);

        var refused = await Assert.ThrowsAsync<ConsensusRefusedException>(() => first.Log.Membership.PromoteAsync(2, default));

        Assert.Contains("2 has not caught up", refused.Message, StringComparison.Ordinal);
        await TestCluster.ProposeAsync(first, "still alone");
        cluster.Network.Heal();
        await cluster.AgreeAsync();
        await cluster.ChangeAsync(first, log => log.Membership.PromoteAsync(2, default));
    }

    [Fact]
    public async Task Remove_RestWouldHaveNoMajority_IsRefusedAndNothingIsLost()
    {
        await using var cluster = new TestCluster(3);
        var leader = await cluster.LeaderAsync();
        await TestCluster.ProposeAsync(leader, "before");
        await cluster.AgreeAsync();
        var others = cluster.Servers.Where(s => s != leader).ToList();
        await others[0].StopAsync();

        await Eventually.HoldsAsync("it is told why", async () =>
        {
            await cluster.LeadsAsync(leader);
            var refused = await Assert.ThrowsAsync<ConsensusRefusedException>(() => leader.Log.RemoveAsync(others[1].Id));
            return refused.Message.Contains("only 1 of the 2 remaining voters", StringComparison.Ordinal) ? null : refused.Message;
        });

        await TestCluster.ProposeAsync(leader, "after");
        Assert.Equal(3, leader.Log.Consensus.Members.Length);
        others[0].Start();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Remove_OneOfTwo_TheOtherGoesOnAloneAlsoAfterARestart(bool leaderLeaves)
    {
        await using var cluster = new TestCluster(2);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Servers.First(s => s != leader);
        var (leaving, staying) = leaderLeaves ? (leader, follower) : (follower, leader);
        await TestCluster.ProposeAsync(leader, "two of us");

        await cluster.ChangeAsync(staying, log => log.RemoveAsync(leaving.Id));
        await RefuseAsync(leaving);
        await TestCluster.ProposeAsync(staying, "alone");
        await staying.StopAsync();
        staying.Start();
        await TestCluster.ProposeAsync(staying, "still alone");

        Assert.Equal(["two of us", "alone", "still alone"], staying.Machine.Commands);
        await Eventually.HoldsAsync("it is the only member", () => Task.FromResult(staying.Log.Consensus.Members is [{ IsVoter: true, IsLeader: true }]));
        var last = await Assert.ThrowsAsync<ConsensusRefusedException>(() => staying.Log.RemoveAsync(staying.Id));
        Assert.Contains("no voter would remain", last.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Replace_OneStep_TheSuccessorVotesAndTheOtherIsGone()
    {
        await using var cluster = new TestCluster(3);
        var leader = await cluster.LeaderAsync();
        var leaving = cluster.Servers.First(s => s != leader);
        var successor = cluster.Add(4);
        await cluster.ChangeAsync(leader, log => log.Membership.AddLearnerAsync(4, default));

        await cluster.ChangeAsync(leader, log => log.ReplaceAsync(leaving.Id, 4));

        await Eventually.HoldsAsync("three vote", () => Task.FromResult(leader.Log.Consensus.Members.Count(m => m.IsVoter) == 3));
        Assert.DoesNotContain(leaving.Id, leader.Log.Consensus.Members.Select(m => m.Id));
        await RefuseAsync(leaving);
        await TestCluster.ProposeAsync(successor, "after");
        await cluster.AgreeAsync([.. cluster.Servers.Where(s => s != leaving)]);
        await Assert.ThrowsAsync<ConsensusRefusedException>(() => leader.Log.ReplaceAsync(leader.Id, 99));
    }

    /// <summary>A change of members that came inside a snapshot was not seen: as the leader, the server later waited for changes that were long done.</summary>
    [Fact]
    public async Task Members_ChangedWhileAServerWasDown_AreKnownToItFromTheSnapshot()
    {
        await using var cluster = new TestCluster(3, snapshotEvery: 20);
        var leader = await cluster.LeaderAsync();
        var late = cluster.Servers.First(s => s != leader);
        await late.StopAsync();
        cluster.Add(4);
        await cluster.ChangeAsync(leader, log => log.Membership.AddLearnerAsync(4, default));
        for (var i = 0; i < 60; i++)
        {
            await TestCluster.ProposeAsync(leader, $"c{i}");
        }

        await leader.Log.SnapshotAsync();
        late.Start();
        await cluster.AgreeAsync();

        Assert.True(late.Machine.Restores > 0);
        await Eventually.HoldsAsync("the fourth is a learner", () => Task.FromResult(late.Log.Driver.Members.Learners.Contains(4UL)));
    }

    [Fact]
    public async Task StateMachineFails_LogStopsAndSaysWhy()
    {
        await using var cluster = new TestCluster(1);
        var server = cluster.Servers[0];
        await TestCluster.ProposeAsync(server, "fine");
        server.Machine.OnApply = _ => throw new InvalidOperationException("no such thing");

        await Assert.ThrowsAsync<LogStoppedException>(() => server.Log.ProposeAsync("bad"u8.ToArray()).AsTask().WaitAsync(Limit));
        var ended = await Assert.ThrowsAsync<LogStoppedException>(() => server.Log.Completion.WaitAsync(Limit));

        Assert.Contains("no such thing", ended.Message, StringComparison.Ordinal);
        Assert.Equal(LogRole.Stopped, server.Log.Status.Role);
    }

    [Fact]
    public async Task Propose_TooLarge_IsRefused()
    {
        await using var cluster = new TestCluster(1);

        var refused = await Assert.ThrowsAsync<ProposalRefusedException>(
            () => cluster.Servers[0].Log.ProposeAsync(new byte[(1536 * 1024) + 1]).AsTask());

        Assert.Equal(ProposalRefusal.TooLarge, refused.Refusal);
    }

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
}
