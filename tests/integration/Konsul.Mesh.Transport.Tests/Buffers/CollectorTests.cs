using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class CollectorTests : IProcessMemory
{
    private const int MiB = 1024 * 1024;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly ManualTimeProvider _time = new();
    private readonly BufferBudget _budget = new();
    private readonly Collector _collector;
    private long _garbage;
    private int _collections;

    public CollectorTests()
    {
        _collector = new Collector(this, _budget.Pool, _time);
        _collector.TryCollect(minGrowth: 0, TimeSpan.Zero);
    }

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 0, false)]
    [InlineData(2, 1, true)]
    public void Collection_NeedsBothGrowthAndTime(int garbage, int seconds, bool collects)
    {
        _garbage = garbage * MiB;
        _time.Advance(seconds * Second);

        Assert.Equal(collects, _collector.TryCollect(2 * MiB, Second));
        Assert.Equal(collects ? 0 : garbage * MiB, _garbage);
    }

    [Fact]
    public void TwoCallers_WithTheSameGarbage_CauseOnePause()
    {
        var (monitor, trimmer) = (new BufferMonitor(64 * MiB, _budget, _collector), new IdleTrimmer(_collector, _time));
        (_garbage, _collections) = (30 * MiB, 0);

        monitor.Sample(Second);
        trimmer.Sample(TimeSpan.Zero);

        Assert.Equal(1, _collections);
    }

    long IProcessMemory.PrivateBytes() => (23 * MiB) + _garbage;

    void IProcessMemory.ReleaseUnused() => (_garbage, _collections) = (0, _collections + 1);
}
