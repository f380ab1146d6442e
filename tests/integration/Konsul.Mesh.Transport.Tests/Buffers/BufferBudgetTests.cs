using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

/// <summary>Under a limit of 240 MiB, the lines are at 160 and 180 MiB.</summary>
public sealed class BufferBudgetTests : IProcessMemory
{
    private const int MiB = 1024 * 1024;
    private const int Limit = 240 * MiB;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly BufferBudget _budget = new();
    private readonly Collector _collector;
    private readonly BufferMonitor _monitor;
    private long _inUse = 23 * MiB;
    private long _garbage;

    public BufferBudgetTests()
    {
        _collector = new Collector(this, _budget.Pool, new ManualTimeProvider());
        _monitor = new BufferMonitor(Limit, _budget, _collector);
        _monitor.Sample(Second);
    }

    [Theory]
    [InlineData(159, Pressure.None)]
    [InlineData(160, Pressure.Refuse)]
    [InlineData(179, Pressure.Refuse)]
    [InlineData(180, Pressure.Reset)]
    public void Pressure_FollowsTheGaugeUpAndDown(int inUse, Pressure expected)
    {
        _inUse = inUse * MiB;
        _monitor.Sample(Second);
        Assert.Equal(expected, _budget.Pressure);

        _inUse = 23 * MiB;
        _monitor.Sample(Second);
        Assert.Equal(Pressure.None, _budget.Pressure);
    }

    [Theory]
    [InlineData(500, false)]
    [InlineData(520, true)]
    public void ManySockets_WhileMemoryIsPlentiful_ChangeNothing(int inUse, bool savesMemory)
    {
        _budget.AddSockets(10_000);
        _budget.Update(1024 * MiB, new MemoryReading(inUse * MiB, Room: 1024 * MiB));

        Assert.Equal(savesMemory, _budget.SavesMemory);
        Assert.Equal(savesMemory ? MiB / 4 : MiB, _budget.InitialWindow(MiB, divisor: 4096));
    }

    [Fact]
    public void OtherProcesses_InTheCgroup_LowerTheLines()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(Path.Join(folder.Path, "memory.stat"), $"anon {(23 + 90) * MiB}\nfile {100 * MiB}\nsock {7 * MiB}\n");
        using var usage = CgroupUsageFile.TryOpen(new CgroupMemory(folder.Path, Limit));

        new BufferMonitor(Limit, _budget, _collector, usage).Sample(Second);

        Assert.Equal((30 * MiB, 100 * MiB), (_budget.Reading.Used, _budget.Reading.RefusalLine));
    }

    [Fact]
    public void SecondLine_ResetsNoMoreStalledStreamsThanNeeded()
    {
        var (small, large, reading) = (new Reader(_budget, 10_000), new Reader(_budget, 50_000), new Reader(_budget, 90_000));
        _monitor.Sample(Second);
        _inUse = (180 * MiB) + 1;
        reading.Ring.Take(new byte[1]);
        _monitor.Sample(Second);

        Assert.Equal((10_000, 0, 89_999), (small.Ring.Count, large.Ring.Count, reading.Ring.Count));
    }

    [Fact]
    public void Garbage_IsCollectedBeforeAnythingIsRefusedOrReset()
    {
        var stalled = new Reader(_budget, 10_000);
        _monitor.Sample(Second);
        _garbage = 200 * MiB;
        _monitor.Sample(Second);

        Assert.Equal((0, 10_000, Pressure.None), (_garbage, stalled.Ring.Count, _budget.Pressure));
    }

    [Fact]
    public void StalledStream_BelowTheSecondLine_IsNeverReset()
    {
        var stalled = new Reader(_budget, 10_000);
        _inUse = 179 * MiB;
        _monitor.Sample(Second);
        _monitor.Sample(TimeSpan.FromHours(1));

        Assert.Equal(10_000, stalled.Ring.Count);
    }

    [Fact]
    public void FreeBlocks_AtTheFirstLine_AreDroppedWithoutHarmToTheirNeighbors()
    {
        var blocks = Enumerable.Range(0, 200).Select(_ => _budget.Pool.Rent(BlockPool.LargeBlock)).ToList();
        blocks.ForEach(b => b.Memory.Span.Fill(1));
        blocks.Where((_, i) => i % 2 == 0).ToList().ForEach(b => b.Dispose());
        _inUse = 160 * MiB;

        _monitor.Sample(Second);

        Assert.Equal(0, _budget.Pool.Kept);
        Assert.All(blocks.Where((_, i) => i % 2 == 1), b => Assert.Equal(BlockPool.LargeBlock, b.Memory.Span.Count((byte)1)));
    }

    [Fact]
    public void OpenCalls_AreLimitedForEachClientAndDestination()
    {
        var open = Enumerable.Range(0, OpenCalls.MaxPerClient).Select(_ => _budget.Calls.TryOpen("web", "api")).ToList();

        Assert.DoesNotContain(null, open);
        Assert.Null(_budget.Calls.TryOpen("web", "api"));
        Assert.NotNull(_budget.Calls.TryOpen("web", "db"));
        Assert.NotNull(_budget.Calls.TryOpen("shop", "api"));

        open[0]!.Dispose();
        Assert.NotNull(_budget.Calls.TryOpen("web", "api"));
        Assert.Equal(1, _budget.Calls.Refused);
    }

    long IProcessMemory.PrivateBytes() => _inUse + _garbage;

    void IProcessMemory.ReleaseUnused() => _garbage = 0;

    private sealed class Reader : IResettable
    {
        public Reader(BufferBudget budget, int unread)
        {
            Ring.Attach(budget, this);
            Ring.Append(new byte[unread], new BlockPool());
        }

        public ByteRing Ring { get; } = new();

        public bool TryReset()
        {
            Ring.Clear();
            return true;
        }
    }
}
