using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class MemoryLimiterTests : IProcessMemory
{
    private readonly BlockPool _pool = new();
    private readonly ManualTimeProvider _time = new();
    private long _inUse;
    private long _garbage;

    [Fact]
    public void Admits_InABurstBetweenTwoSweeps_RefusesSoonAfterTheBound()
    {
        var bound = Limiter(1000);

        while (bound.Admits() && _inUse < 10_000)
        {
            _inUse++;
        }

        Assert.InRange(_inUse, 1000, 1000 + MemoryLimiter.CheckEvery);
    }

    [Fact]
    public void Sweep_WhenGarbageAloneIsAboveTheBound_DoesNotRefuseForEver()
    {
        var bound = Limiter(1000);
        _garbage = 2000;
        Sweep(bound, 1);
        Assert.False(bound.Admits());

        Sweep(bound, MemoryLimiter.ReleaseEveryAbove);

        Assert.True(bound.Admits());
    }

    [Fact]
    public void Sweep_AfterAPeak_GivesBackAllButWhatIsStillNeeded()
    {
        var bound = Limiter(long.MaxValue);
        _garbage = 1;
        UseBlocks(200);
        Sweep(bound, MemoryLimiter.TrimEvery);
        Assert.Equal((200, 1), (_pool.Kept, _garbage));

        UseBlocks(3);
        Sweep(bound, MemoryLimiter.TrimEvery);

        Assert.Equal((3, 0, 0), (_pool.Kept, _pool.Lent, _garbage));
    }

    [Fact]
    public void Sweep_AfterASecondPeak_WaitsBeforeItPausesAgain()
    {
        var bound = Limiter(long.MaxValue);
        UseBlocks(200);
        Sweep(bound, 2 * MemoryLimiter.TrimEvery);
        Assert.Equal(0, _pool.Kept);

        UseBlocks(200);
        Sweep(bound, MemoryLimiter.ReleaseEvery - 1);
        Assert.Equal(200, _pool.Kept);

        Sweep(bound, 1);
        Assert.Equal(0, _pool.Kept);
    }

    [Fact]
    public void Sweep_WhenTheIdleConnectionsOfAPeakOutliveTheRelease_FollowsUpOnce()
    {
        var bound = Limiter(long.MaxValue);
        bound.Sweep(connections: 5000);
        _inUse = 50_000_000;
        Sweep(bound, 1);
        foreach (var left in new[] { 0, 1, 1 })
        {
            _garbage = 1;
            Sweep(bound, MemoryLimiter.ReleaseEveryAbove);
            Assert.Equal(left, _garbage);
        }
    }

    [Fact]
    public void Sweep_WhenLittleOfALargeProcessIsUnneeded_DoesNotPause()
    {
        var bound = Limiter(long.MaxValue);
        (_inUse, _garbage) = (500_000_000, 1);
        UseBlocks(200);

        Sweep(bound, MemoryLimiter.ReleaseEvery);

        Assert.Equal((200, 1), (_pool.Kept, _garbage));
    }

    [Fact]
    public void Sweep_AfterManyIdleConnectionsHaveGone_GivesBackOnce()
    {
        var bound = Limiter(long.MaxValue);
        bound.Sweep(connections: 5000);
        foreach (var left in new[] { 0, 1 })
        {
            _garbage = 1;
            Sweep(bound, MemoryLimiter.ReleaseEvery + MemoryLimiter.TrimEvery);
            Assert.Equal(left, _garbage);
        }
    }

    long IProcessMemory.PrivateBytes() => _inUse + _garbage;

    void IProcessMemory.ReleaseUnused() => _garbage = 0;

    private MemoryLimiter Limiter(long maxBytes) => new(maxBytes, new Collector(this, _pool, _time), _pool);

    private void Sweep(MemoryLimiter bound, int times)
    {
        for (var i = 0; i < times; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            bound.Sweep(connections: 0);
        }
    }

    private void UseBlocks(int atOnce) => Enumerable.Range(0, atOnce).Select(_ => _pool.Rent(BlockPool.BulkBlock)).ToList().ForEach(b => b.Dispose());
}
