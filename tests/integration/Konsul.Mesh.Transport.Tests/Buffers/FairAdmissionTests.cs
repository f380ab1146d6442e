using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

/// <summary>The budget is 32 MiB. Work queues from 24 MiB, and is reset above 36.</summary>
public sealed class FairAdmissionTests
{
    private const int KiB = 1024;
    private const int MiB = 1024 * KiB;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly BufferBudget _budget = new();

    public FairAdmissionTests() => _budget.Resize(64 * MiB, otherBytes: 24 * MiB);

    private AdmissionQueue Queue => _budget.Admission;

    [Fact]
    public void Flow_BesideOneThatFillsTheQueue_StartsAtOnce()
    {
        _budget.AddHeld(25 * MiB);
        Add(1000, "app", "bulk");
        var waiting = Queue.Count;

        Assert.Equal(2, Started(Add(2, "app", "other")));
        Assert.Equal(waiting, Queue.Count);
        Assert.InRange(waiting, 950, 999);
    }

    [Fact]
    public void Flows_ThatOvertakeOneAfterAnother_EachLeaveRoomForTheNext()
    {
        _budget.AddHeld(25 * MiB);

        var started = Enumerable.Range(0, 8).Select(client => Started(Add(100, client, "bulk"))).ToArray();

        Assert.Equal(started.OrderDescending(), started);
        Assert.DoesNotContain(0, started);

        // Only the last call may have taken more than the room that was left.
        Assert.True(_budget.PressureWith(_budget.Expected - Work.Request.Cost) < Pressure.Reset);
    }

    [Fact]
    public void Client_ThatInventsFlows_LeavesRoomToAnother()
    {
        _budget.AddHeld(25 * MiB);

        var started = Enumerable.Range(0, 1000).Sum(route => Started(Add(1, "greedy", route)));

        Assert.InRange(started, 1, 50);
        Assert.Equal(10, Started(Add(10, "other", "small")));
    }

    [Fact]
    public void SmallCalls_ThatEndSoon_AllPassWhileTransfersHoldTheMemory()
    {
        _budget.AddHeld(25 * MiB);
        var transfers = Add(100, "app", "bulk");
        var (calls, started) = (Add(200, "app", "small"), Started(transfers));

        while (calls.Find(call => call.Admission is not null) is { } running)
        {
            calls.Remove(running);
            running.Admission!.Value.Dispose();
        }

        Assert.Empty(calls);
        Assert.Equal(started, Started(transfers));
    }

    [Fact]
    public void Clients_TakeTurnsByCost_WhateverTheirFlowsAndBacklog()
    {
        _budget.AddHeld(40 * MiB);
        var manyFlows = Enumerable.Range(0, 500).SelectMany(route => Add(1, "a", route)).ToList();
        var oneFlow = Add(200, "b", "route");
        var cheap = Add(400, "c", "route", Work.ClientConnection);
        _budget.AddHeld(-40 * MiB);

        // Ending work gives turns, without the overtaking that follows a sample.
        Queue.Settle(Work.Unheard);

        Assert.Equal((64, 64, 128), (Started(manyFlows), Started(oneFlow), Started(cheap)));
    }

    [Fact]
    public void LoneCall_AfterABurstOfItsOwnFlow_PassesThatBurst()
    {
        _budget.AddHeld(25 * MiB);
        Add(500, "app", "route");
        Queue.Advance(2 * Second);

        Assert.Equal(1, Started(Add(1, "app", "route")));
        Assert.InRange(Started(Add(100, "app", "route")), 1, 4);
    }

    [Fact]
    public void Waiters_WithoutRoomToWait_AreRefusedFromTheLargestFlow()
    {
        _budget.AddHeld(40 * MiB);

        var small = Add(10, "app", "small", bytes: 2 * KiB);
        var other = Add(10, "peer", "route", bytes: 2 * KiB);
        var flood = Add(1000, "app", "flood", bytes: 2 * KiB);

        Assert.Equal((0, 0), (small.Count(each => each.IsRefused), other.Count(each => each.IsRefused)));
        Assert.InRange(flood.Count(each => each.IsRefused), 700, 800);
        Assert.False(flood[0].IsRefused);
    }

    [Fact]
    public async Task Requests_TimeOut_ButConnectionsDoNot()
    {
        _budget.AddHeld(40 * MiB);
        var request = Queue.WaitAsync(Work.Request, "app", "route", default);
        var connection = Add(1, "app", "route", Work.AppConnection).Single();

        Queue.Advance(AdmissionQueue.Timeout - Second);
        Assert.False(request.IsCompleted);
        Queue.Advance(Second);

        Assert.Null(await request);
        Assert.Equal((1, 1, false), (Queue.Rejected, Queue.Count, connection.IsRefused));
    }

    [Fact]
    public async Task CanceledWaiter_LeavesNothingBehind()
    {
        _budget.AddHeld(40 * MiB);
        using var leaving = new CancellationTokenSource();
        var request = Queue.WaitAsync(Work.Request, "app", "route", leaving.Token);

        await leaving.CancelAsync();

        Assert.Null(await request);
        Assert.Equal((0, 0, 0), (Queue.Count, Queue.Rejected, _budget.Expected));
    }

    [Fact]
    public void Handshakes_BeyondTheBudget_WaitForEachOtherButDelayNoRequest()
    {
        var handshakes = Add(100, "client", null, Work.Handshake);
        var started = Started(handshakes);
        Assert.InRange(started, 64, 80);
        Assert.Equal(50, Started(Add(50, "client", "route")));

        handshakes.ForEach(each => each.Admission?.Dispose());

        Assert.True(Started(handshakes) > started);
    }

    /// <summary>Streams hold no buffers, so a crowd that still waits says nothing about the room for more.</summary>
    [Fact]
    public void IdleStreams_ThatReconnectTogether_AreAllAdmittedWhileMemoryIsFree()
    {
        _budget.Resize(64 * MiB, otherBytes: 35 * MiB);
        var streams = Add(1200, "app", "events", Work.AppConnection);

        for (var sample = 0; sample < 60; sample++)
        {
            _budget.DecayExpected();
            Queue.Advance(Second / 20);
        }

        Assert.Equal(streams.Count, Started(streams));
    }

    [Fact]
    public void IdleRequests_ThatHaveTakenTheMemory_LeaveRoomForAnotherFlow()
    {
        for (var i = 0; i < 1000; i++)
        {
            Assert.Equal(1, Started(Add(1, "app", "watch")));
            _budget.DecayExpected();
        }

        _budget.Resize(64 * MiB, otherBytes: 57 * MiB);

        Assert.InRange(Started(Add(100, "app", "watch")), 0, 10);
        Assert.Equal(1, Started(Add(1, "app", "small")));
    }

    [Fact]
    public void Newcomers_ThatNeverEnd_StopPassingTheirFlow()
    {
        _budget.Resize(64 * MiB, otherBytes: 28 * MiB);
        _budget.AddHeld(28 * MiB);
        List<Job> streams = [];

        for (var second = 0; second < 50; second++)
        {
            streams.AddRange(Add(4, "app", "watch"));
            _budget.DecayExpected();
            Queue.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.InRange(Started(streams), 32, 120);
    }

    [Fact]
    public void Burst_RightAfterManyIdleConnectionsHaveClosed_IsStillPaced()
    {
        _budget.Resize(64 * MiB, otherBytes: 28 * MiB);
        _budget.AddSockets(1000);
        for (var sample = 0; sample < 20; sample++)
        {
            _budget.DecayExpected();
        }

        _budget.AddSockets(-1000);

        Assert.InRange(Started(Add(600, "app", "upload")), 100, 250);
    }

    [Theory]
    [InlineData(52, 300, 0, false)]
    [InlineData(54, 300, 300, true)]
    [InlineData(52, 1000, 0, true)]
    [InlineData(48, 1000, 500, true)]
    [InlineData(36, 1000, 500, false)]
    public void ConnectionPressure_Refuses_OnlyIfConnectionsHaveTakenTheBudget(int inUse, int sockets, int tlsSessions, bool refuses)
    {
        _budget.Resize(64 * MiB, inUse * MiB);
        _budget.AddSockets(sockets);
        _budget.Sockets.AddTlsSessions(tlsSessions);

        Assert.Equal(refuses, _budget.ConnectionPressure >= Pressure.Refuse);
    }

    private static int Started(List<Job> jobs) => jobs.Count(job => job.Admission is not null);

    private List<Job> Add(int count, object client, object? flow, Work? work = null, int bytes = 0)
    {
        var jobs = Enumerable.Range(0, count).Select(_ => new Job()).ToList();
        jobs.ForEach(job => Queue.Add(job, work ?? Work.Request, client, flow, bytes));
        return jobs;
    }

    private sealed class Job : Waiter
    {
        public Admission? Admission { get; private set; }

        public bool IsRefused { get; private set; }

        protected internal override Outcome TryStart(Admission admission, TimeSpan stood)
        {
            Admission = admission;
            return Outcome.Started;
        }

        protected internal override void Refuse() => IsRefused = true;
    }
}
