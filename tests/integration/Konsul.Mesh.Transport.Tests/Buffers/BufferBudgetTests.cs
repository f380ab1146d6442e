using System.Runtime.CompilerServices;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests.Buffers;

public sealed class BufferBudgetTests : IProcessMemory
{
    private const int MiB = 1024 * 1024;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly BufferBudget _budget = new();
    private readonly BlockPool _pool;
    private readonly BufferMonitor _monitor;
    private long _inUse = 23 * MiB;
    private long _garbage;

    public BufferBudgetTests()
    {
        _pool = new BlockPool(_budget);
        _monitor = new BufferMonitor(64 * MiB, _budget, new Collector(this, _pool, new ManualTimeProvider()), _pool);
        _monitor.Sample(Second);
    }

    [Theory]
    [InlineData(23, 32)]
    [InlineData(39, 16)]
    [InlineData(63, 2)]
    public async Task Size_IsWhatTheRestOfTheProcessLeaves(int inUse, int expected)
    {
        _inUse = inUse * MiB;
        _monitor.Sample(Second);

        Assert.Equal(expected * MiB, _budget.Size);
        Assert.True(await EnterAsync());
    }

    [Fact]
    public async Task Burst_IsPacedButConcurrencyIsNotLimited()
    {
        var requests = Enumerable.Range(0, 1000).Select(_ => EnterAsync()).ToList();
        Assert.InRange(_budget.Admission.Count, 700, 900);

        for (var i = 0; i < 20; i++)
        {
            _monitor.Sample(Second / 20);
        }

        Assert.Equal(0, _budget.Admission.Count);
        Assert.DoesNotContain(false, await Task.WhenAll(requests));
    }

    [Fact]
    public async Task Upload_WaitsOnlyAtTheLastLevel()
    {
        _budget.AddHeld(32 * MiB);
        Assert.True(await EnterAsync(Work.Upload));

        _budget.AddHeld(5 * MiB);
        var waiting = EnterAsync(Work.Upload);
        Assert.Equal(1, _budget.Admission.Count);

        _budget.AddHeld(-5 * MiB);
        _monitor.Sample(Second);
        Assert.True(await waiting);
    }

    [Fact]
    public void ProcessNearItsLimit_MayHoldOnlyAPartOfWhatIsFree()
    {
        _inUse = 59 * MiB;
        _monitor.Sample(Second);
        _budget.AddHeld(MiB);
        Assert.NotEqual(Pressure.Reset, _budget.Pressure);

        _budget.AddHeld(MiB);
        Assert.Equal(Pressure.Reset, _budget.Pressure);
    }

    [Theory]
    [InlineData(23, 1500, false, false)]
    [InlineData(36, 1500, true, false)]
    [InlineData(33, 2000, true, true)]
    [InlineData(40, 2000, true, true)]
    [InlineData(52, 300, false, false)]
    public void Connections_ThatTakeTheBudget_AreClosedAndThenNotAccepted(int inUse, int sockets, bool closes, bool stops)
    {
        _inUse = inUse * MiB;
        _budget.AddSockets(sockets);
        _monitor.Sample(Second);

        Assert.Equal((closes, stops), (_budget.ConnectionPressure >= Pressure.Queue, _budget.ConnectionPressure >= Pressure.Refuse));
    }

    [Fact]
    public void Garbage_WithoutAnyBuffers_IsCollectedWhileThereIsRoom()
    {
        _garbage = 25 * MiB;
        _monitor.Sample(Second);
        Assert.Equal(0, _garbage);

        _inUse = 48 * MiB;
        _monitor.Sample(Second);
        _garbage = 6 * MiB;
        _monitor.Sample(Second);
        Assert.Equal(6 * MiB, _garbage);
    }

    [Fact]
    public void Overdraft_ResetsNoMoreStalledStreamsThanNeeded()
    {
        var (small, large, reading) = (new Reader(_budget, 10_000), new Reader(_budget, 50_000), new Reader(_budget, 90_000));
        _monitor.Sample(Second);
        _budget.AddHeld((36 * MiB) + 1);
        reading.Ring.Take(new byte[1]);
        _monitor.Sample(Second);

        Assert.Equal((10_000, 0, 89_999), (small.Ring.Count, large.Ring.Count, reading.Ring.Count));
    }

    [Fact]
    public void Garbage_IsCollectedBeforeAnyReset()
    {
        var stalled = new Reader(_budget, 10_000);
        _monitor.Sample(Second);
        _budget.AddHeld(30 * MiB);
        _garbage = 8 * MiB;
        _monitor.Sample(Second);

        Assert.Equal((0, 10_000), (_garbage, stalled.Ring.Count));
    }

    [Fact]
    public void StalledStream_WithinTheBudget_IsResetOnlyForAWaitingRequest()
    {
        var stalled = new Reader(_budget, 10_000);
        _budget.AddHeld(30 * MiB);
        _monitor.Sample(Second);
        _monitor.Sample(TimeSpan.FromHours(1));
        for (var i = 0; i < 100; i++)
        {
            _ = EnterAsync();
        }

        _monitor.Sample(BufferMonitor.StallTimeout - Second);
        Assert.Equal(10_000, stalled.Ring.Count);

        _monitor.Sample(Second);
        Assert.Equal(0, stalled.Ring.Count);
    }

    [Fact]
    public void FreeBlocks_BeyondTheBudget_AreDroppedWithoutHarmToTheirNeighbors()
    {
        var blocks = Enumerable.Range(0, 200).Select(_ => _pool.Rent(BlockPool.LargeBlock)).ToList();
        blocks.ForEach(b => b.Memory.Span.Fill(1));
        blocks.Where((_, i) => i % 2 == 0).ToList().ForEach(b => b.Dispose());
        _budget.AddHeld(_budget.Size);

        using var other = _pool.Rent(BlockPool.BulkBlock);

        Assert.Equal(0, _pool.Kept);
        Assert.All(blocks.Where((_, i) => i % 2 == 1), b => Assert.Equal(BlockPool.LargeBlock, b.Memory.Span.Count((byte)1)));
    }

    [Fact]
    public void AbandonedBlock_ReturnsToTheBudget()
    {
        Abandon();
        GC.Collect();
        GC.WaitForPendingFinalizers();
        Assert.Equal(0, _budget.Used);

        [MethodImpl(MethodImplOptions.NoInlining)]
        void Abandon()
        {
            var block = _pool.Rent(BlockPool.BulkBlock);
            Assert.Equal(BlockPool.BulkBlock, _budget.Used);
            GC.KeepAlive(block);
        }
    }

    long IProcessMemory.PrivateBytes() => _inUse + _garbage;

    void IProcessMemory.ReleaseUnused() => _garbage = 0;

    private async Task<bool> EnterAsync(Work? work = null) =>
        await _budget.Admission.WaitAsync(work ?? Work.Request, client: this, flow: null, default) is not null;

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
