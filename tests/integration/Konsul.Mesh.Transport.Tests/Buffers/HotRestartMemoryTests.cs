using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

/// <summary>The process uses 24 MiB, and its cgroup 90 MiB.</summary>
public sealed class HotRestartMemoryTests : IProcessMemory
{
    private const int MiB = 1024 * 1024;
    private readonly BufferBudget _budget = new();

    public HotRestartMemoryTests() => _budget.HotRestart.ReadCgroupUsage = () => 90 * MiB;

    [Theory]
    [InlineData(64, 0)]
    [InlineData(80, 16)]
    [InlineData(96, 32)]
    [InlineData(256, 32)]
    public void Budget_WithHotRestart_LeavesRoomForTheNextProcess(int limit, int reserved)
    {
        var withoutHotRestart = SampleSize(limit);

        _budget.HotRestart.Enable();

        Assert.Equal(withoutHotRestart - reserved, SampleSize(limit));
    }

    [Fact]
    public void Budget_WhileThePeerRuns_IsWhatTheWholeCgroupLeaves()
    {
        var isRunning = true;
        _budget.HotRestart.Enable();
        var alone = SampleSize(limit: 128);

        _budget.HotRestart.AddPeer(() => isRunning);
        var beside = SampleSize(limit: 128);
        isRunning = false;

        Assert.Equal((112 - 24 - 32, 112 - 90), (alone, beside));
        Assert.Equal(alone, SampleSize(limit: 128));
    }

    long IProcessMemory.PrivateBytes() => 23 * MiB;

    void IProcessMemory.ReleaseUnused()
    {
        // The usage is fixed.
    }

    private long SampleSize(int limit)
    {
        var collector = new Collector(this, _budget.Pool, TimeProvider.System);
        new BufferMonitor(limit * MiB, _budget, collector, _budget.Pool).Sample(TimeSpan.Zero);
        return _budget.Size / MiB;
    }
}
