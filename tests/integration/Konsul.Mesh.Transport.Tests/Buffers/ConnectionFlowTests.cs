using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class ConnectionFlowTests
{
    private const int MiB = 1024 * 1024;
    private readonly BufferBudget _budget = new();
    private readonly ManualTimeProvider _time = new();
    private readonly ConnectionFlow _flow;

    public ConnectionFlowTests()
    {
        _budget.Resize(64 * MiB, otherBytes: 24 * MiB);
        _flow = new ConnectionFlow(_budget, _time);
    }

    [Fact]
    public void Slots_GrowWithQuickConnections_AndOneSlowConnectionTakesThemBack()
    {
        List<int> counts = [];
        for (var round = 0; round < 6; round++)
        {
            var slots = TakeAll();
            counts.Add(slots.Count);
            slots.ForEach(slot => slot.Dispose());
        }

        using (_flow.TryTakeSlot(isLight: true))
        {
            _time.Advance(ConnectionFlow.QuickExchange);
        }

        Assert.Equal([2, 4, 8, 16, 32, 32], counts);
        Assert.Equal(2, TakeAll().Count);
    }

    [Fact]
    public void Arrivals_OvertakeAFewPerSecond()
    {
        var inBurst = Enumerable.Range(0, 300).Count(_ => _flow.TryOvertakeOnArrival(isLight: false));
        _time.Advance(TimeSpan.FromSeconds(0.5));

        Assert.Equal(ConnectionFlow.ArrivalsPerSecond, inBurst);
        Assert.True(_flow.TryOvertakeOnArrival(isLight: false));
    }

    [Theory]
    [InlineData(31, 0, true, true)]
    [InlineData(33, 0, true, false)]
    [InlineData(31, 2, true, false)]
    [InlineData(37, 0, false, false)]
    public void Overtaking_NeedsMemory_AndLightConnectionsNeedLess(int held, int reserved, bool lightPasses, bool heavyPasses)
    {
        _budget.AddHeld(held * MiB);

        Assert.Equal(lightPasses, _flow.TryTakeSlot(isLight: true, reserved * MiB) is not null);
        Assert.Equal(heavyPasses, _flow.TryTakeSlot(isLight: false, reserved * MiB) is not null);
        Assert.Equal(heavyPasses, _flow.TryOvertakeOnArrival(isLight: false, reserved * MiB));
    }

    private List<IDisposable> TakeAll() =>
        [.. Enumerable.Range(0, 100).Select(_ => _flow.TryTakeSlot(isLight: true)).OfType<IDisposable>()];
}
