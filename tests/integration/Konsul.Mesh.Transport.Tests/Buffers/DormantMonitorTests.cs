using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

/// <summary>The monitor of an idle process rests, and whatever may take memory ends its rest.</summary>
public sealed class DormantMonitorTests : IProcessMemory
{
    private const int MiB = 1024 * 1024;
    private static readonly TimeSpan Elapsed = TimeSpan.FromMilliseconds(250);
    private readonly BufferBudget _budget = new();
    private readonly BufferMonitor _monitor;

    public DormantMonitorTests()
    {
        _monitor = new BufferMonitor(64 * MiB, _budget, new Collector(this, _budget.Pool, TimeProvider.System));
        _monitor.Sample(Elapsed);
    }

    [Theory]
    [InlineData("socket")]
    [InlineData("buffer")]
    public void Activity_EndsTheRest(string activity)
    {
        Assert.False(_budget.Activity.Reset());

        switch (activity)
        {
            case "socket":
                _budget.AddSockets(1);
                break;
            default:
                _budget.Pool.Rent(BlockPool.LargestBlock);
                break;
        }

        Assert.True(_budget.Activity.Wait(TimeSpan.Zero));
    }

    [Fact]
    public void Monitor_AfterActivity_SamplesOnceMoreBeforeItRests()
    {
        _budget.AddSockets(1);

        Assert.Equal(BufferMonitor.Interval, _monitor.SampleAndRest(Elapsed, longest: Timeout.InfiniteTimeSpan));
    }

    [Fact]
    public async Task GarbageCollection_EndsTheRest()
    {
        var resting = Task.Factory.StartNew(
            () => _monitor.SampleAndRest(Elapsed, longest: Timeout.InfiniteTimeSpan),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

        await Eventually.HoldsAsync("the monitor wakes", () =>
        {
            GC.Collect();
            return Task.FromResult(resting.IsCompleted);
        });

        Assert.Equal(BufferMonitor.Interval, await resting);
    }

    long IProcessMemory.PrivateBytes() => 23 * MiB;

    void IProcessMemory.ReleaseUnused() => Assert.Fail("An idle process has nothing to release.");
}
