using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class FairAdmissionTests
{
    private const int MiB = 1024 * 1024;
    private readonly BufferBudget _budget = new();

    public FairAdmissionTests() => _budget.Resize(64 * MiB, otherBytes: 24 * MiB);

    private AdmissionQueue Queue => _budget.Admission;

    [Fact]
    public void Flow_BesideOneThatFillsTheQueue_GetsTwoRequestsAtATime()
    {
        var (bulk, other) = (new RequestFlow(), new RequestFlow());
        Enter(bulk, 5000);
        var waiting = Queue.Count;

        Assert.Equal(2, Enter(other, 2));
        Assert.Equal(waiting, Queue.Count);
    }

    [Fact]
    public async Task Waiter_WhoseFlowHasRoomAgain_OvertakesThoseBeforeIt()
    {
        var (bulk, other) = (new RequestFlow(), new RequestFlow());
        _budget.AddHeld(25 * MiB);
        Enter(bulk, 100);
        Enter(other, 2);
        var third = Queue.EnterAsync(other, holdsData: false, default);
        Assert.False(third.IsCompleted);

        Queue.Leave(other);
        Queue.Advance(TimeSpan.Zero);

        Assert.True(await third);
        Assert.Equal(98, Queue.Count);
    }

    [Fact]
    public void SmallFlow_AfterManyFlowsHaveFilledTheBudget_PassesUntilItIsOverdrawn()
    {
        var small = new RequestFlow();
        small.IsSmall = true;
        var admitted = Enumerable.Range(1, 1000).Sum(_ => Enter(new RequestFlow(), 1));
        Assert.Equal(256, admitted);

        Assert.Equal(10, Enter(small, 10));
        _budget.AddHeld(4 * MiB);
        Assert.Equal(0, Enter(small, 1));
    }

    [Fact]
    public void IdleRequests_ThatHaveTakenTheMemory_LeaveRoomOnlyForSmallFlows()
    {
        var (watches, small) = (new RequestFlow(), new RequestFlow());
        small.IsSmall = true;
        for (var i = 0; i < 1000; i++)
        {
            Assert.Equal(1, Enter(watches, 1));
            _budget.DecayStarting();
        }

        _budget.Resize(64 * MiB, otherBytes: 57 * MiB);

        Assert.Equal((0, 1), (Enter(watches, 1), Enter(small, 1)));
    }

    [Fact]
    public async Task Connection_ThatHasHadItsTurn_TakesNoRoom()
    {
        _budget.AddHeld(25 * MiB);
        var passing = Queue.PassAsync(default);
        Assert.False(passing.IsCompleted);

        _budget.AddHeld(-25 * MiB);
        Queue.Advance(TimeSpan.Zero);

        Assert.True(await passing);
        Assert.Equal(0, _budget.Expected);
    }

    [Theory]
    [InlineData(52, 300, 0, false)]
    [InlineData(52, 300, 150, true)]
    [InlineData(52, 1000, 0, true)]
    [InlineData(48, 1000, 500, true)]
    [InlineData(36, 1000, 500, false)]
    public void Budget_IsFull_OnlyIfConnectionsHaveTakenIt(int inUse, int sockets, int tlsSessions, bool isFull)
    {
        _budget.Resize(64 * MiB, inUse * MiB);
        _budget.AddSockets(sockets);
        _budget.Sockets.AddTlsSessions(tlsSessions);

        Assert.Equal(isFull, _budget.IsFull);
    }

    /// <returns>How many were admitted at once.</returns>
    private int Enter(RequestFlow flow, int requests) => Enumerable.Range(0, requests)
        .Select(_ => Queue.EnterAsync(flow, holdsData: false, default))
        .Count(entering => entering is { IsCompleted: true, Result: true });
}
