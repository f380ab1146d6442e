using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;

namespace Konsul.Mesh.Raft.Host.Tests.Consensus;

/// <summary>Disks that are frozen, full or slow, and a state machine that hangs. Driver 3 leads at the start.</summary>
public sealed class StalledStorageTests
{
    private const int Frozen = int.MaxValue;
    private const int Second = 100;
    private static readonly int StallTicks = new DriverTiming().StallTicks;

    private readonly DriverTrio _trio = new();

    private NodeDriver Old => _trio[3].Driver;

    [Fact]
    public async Task LeaderDiskFrozen_ItHandsOver_RefusesRequests_AndRecovers()
    {
        _trio[3].SyncTicks = Frozen;
        var inFlight = _trio[3].Propose();
        Pass(StallTicks - Second);
        Assert.True(Old is { IsLeader: true, Fault: LogFault.None });

        Pass(2 * Second);
        var later = _trio[3].Propose();
        var read = new TaskCompletionSource<ulong>();
        Old.Read(read);
        Pass(1);

        Assert.True(Old is { IsLeader: false, Fault: LogFault.DiskStalled, IsBehind: true });
        Assert.InRange(Old.Leader, 1UL, 2UL);
        await Assert.ThrowsAsync<TimeoutException>(() => inFlight.Task);
        Assert.Equal(ProposalRefusal.Stalled, (await Assert.ThrowsAsync<ProposalRefusedException>(() => later.Task)).Refusal);
        await Assert.ThrowsAsync<ProposalRefusedException>(() => read.Task);

        _trio[3].SyncTicks = 0;
        Pass(Second);
        Assert.True(Old is { Fault: LogFault.None, IsBehind: false });
    }

    [Fact]
    public void LeaderApplyHangs_ItHandsOver_AlsoToTheOnlyOtherServer()
    {
        _trio.Kill(1);
        _trio[3].IsApplyFrozen = true;
        var inFlight = _trio[3].Propose();

        Pass(StallTicks + Second);

        Assert.True(Old is { Leader: 2, Fault: LogFault.ApplyStalled, IsBehind: true });
        Assert.False(inFlight.Task.IsCompleted);
    }

    [Fact]
    public void EveryStateMachineIsBusy_TheLeaderStays()
    {
        var term = Old.Term;
        _trio[1].IsApplyFrozen = _trio[2].IsApplyFrozen = _trio[3].IsApplyFrozen = true;
        _trio[3].Propose();

        Pass(3 * StallTicks);

        Assert.Equal((true, term), (Old.IsLeader, Old.Term));
    }

    [Fact]
    public void LeaderDiskFull_TheFirstTransferFails_ItTriesAgain()
    {
        _trio[1].SyncTicks = _trio[2].SyncTicks = _trio[3].SyncTicks = Frozen;
        _trio[3].Propose();
        Pass(1);
        Old.SetDiskFull(true);
        Pass(Second / 2);
        Assert.True(Old.IsLeader);

        _trio[1].SyncTicks = _trio[2].SyncTicks = 0;
        Pass(2 * Second);

        Assert.InRange(Old.Leader, 1UL, 2UL);
    }

    [Fact]
    public void LeaderDiskFrozen_WithoutAnotherQuorum_ItKeepsServingReads()
    {
        _trio.Kill(1);
        _trio[3].SyncTicks = Frozen;
        _trio[3].Propose();

        Pass(2 * StallTicks);

        Assert.True(Old is { IsLeader: true, Fault: LogFault.DiskStalled, IsBehind: false });
    }

    [Fact]
    public void DisksOfTheLeaderAndAFollowerFail_ItKeepsLeading_UntilThatFollowerRecovers()
    {
        _trio[1].SyncTicks = _trio[3].SyncTicks = Frozen;
        _trio[3].Propose();

        Pass(3 * StallTicks);
        Assert.True(Old.IsLeader);

        _trio[1].SyncTicks = 0;
        Pass(2 * Second);
        Assert.InRange(Old.Leader, 1UL, 2UL);
    }

    [Fact]
    public void LeaderDiskSlow_IsNoStall()
    {
        _trio[3].SyncTicks = StallTicks / 2;
        for (var second = 0; second < 30; second++)
        {
            _trio[3].Propose();
            Pass(Second);
            Assert.True(Old is { IsLeader: true, Fault: LogFault.None, IsBehind: false });
        }
    }

    [Theory]
    [InlineData(250, 250)]
    [InlineData(0, 250)]
    [InlineData(250, 0)]
    [InlineData(100, 400)]
    public void EverySyncOutlastsTheElectionTimeout_ALeaderIsStillElected(int firstSyncTicks, int secondSyncTicks)
    {
        _trio.Kill(3);
        (_trio[1].SyncTicks, _trio[2].SyncTicks) = (firstSyncTicks, secondSyncTicks);

        Pass(20 * Second);
        var term = _trio[1].Driver.Term;
        Pass(10 * Second);

        Assert.InRange(_trio[1].Driver.Leader, 1UL, 2UL);
        Assert.Equal((_trio[1].Driver.Leader, term), (_trio[2].Driver.Leader, _trio[2].Driver.Term));
    }

    private void Pass(int ticks)
    {
        for (var i = 0; i < ticks; i++)
        {
            _trio.Tick();
        }
    }
}
