using System.Collections.Concurrent;
using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Hosting.Tests.Sockets;

public sealed class SharedTickTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Never = Timeout.InfiniteTimeSpan;
    private readonly TickTime _time = new(Tick);

    [Fact]
    public void OnSharedTick_ReplacesOnlyTheSystemsClock()
    {
        var simulated = new ManualTimeProvider();

        Assert.Same(simulated, simulated.OnSharedTick());
        Assert.IsType<TickTime>(TimeProvider.System.OnSharedTick());
    }

    [Theory]
    [InlineData(1000, 7000, 8000)]
    [InlineData(1000, 7003, 8000)]
    [InlineData(1000, 7999, 8000)]
    [InlineData(5000, 7400, 12_000)]
    [InlineData(250, 7400, 7650)]
    [InlineData(2260, 7400, 9660)]
    public void Wait_OfWholeSeconds_EndsOnATick_AndAnyOtherIsExact(int wait, int now, int end)
    {
        var time = new TickTime(TimeSpan.FromSeconds(1));

        Assert.Equal(end, time.EndOf(TimeSpan.FromMilliseconds(wait), TimeSpan.FromMilliseconds(now)).TotalMilliseconds);
    }

    [Fact]
    public async Task Callbacks_ThatBlock_StopNoOtherTimerAndDoNotPileUp()
    {
        using var thawed = new ManualResetEventSlim();
        var (blocked, fired) = (0, 0);
        var frozen = Enumerable.Range(0, 3).Select(_ => _time.CreateTimer(Block, null, Tick, Tick)).ToList();
        await Eventually.TrueAsync(() => Volatile.Read(ref blocked) == 3, () => $"{blocked} have begun");

        await using var other = _time.CreateTimer(_ => Interlocked.Increment(ref fired), null, Tick, Tick);
        await Eventually.TrueAsync(() => Volatile.Read(ref fired) >= 5, () => $"it has fired {fired} times");

        var disposals = frozen.Select(timer => timer.DisposeAsync().AsTask()).ToList();
        Assert.DoesNotContain(disposals, disposal => disposal.IsCompleted);
        thawed.Set();
        await Task.WhenAll(disposals);
        Assert.Equal(3, blocked);

        void Block(object? state)
        {
            Interlocked.Increment(ref blocked);
            thawed.Wait();
        }
    }

    [Fact]
    public async Task Timer_ThatIsDueBeforeTheNextTick_WakesTheSleepingThread()
    {
        var time = new TickTime(TimeSpan.FromHours(1));
        using var distant = time.CreateTimer(_ => { }, null, TimeSpan.FromHours(2), Never);

        for (var i = 0; i < 20; i++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(2), time).WaitAsync(Eventually.DefaultTimeout);
        }
    }

    [Fact]
    public async Task Timer_ThatItsCallbackSetsOrStops_FollowsThatInsteadOfItsPeriod()
    {
        var fired = 0;
        ITimer timer = null!;
        timer = _time.CreateTimer(_ => timer.Change(++fired < 3 ? Tick : Never, Tick), null, Never, Never);
        timer.Change(Tick, TimeSpan.FromHours(1));

        await Eventually.TrueAsync(() => Volatile.Read(ref fired) >= 3, () => $"it has fired {fired} times");
        await Task.Delay(3 * Tick, _time);

        await timer.DisposeAsync();
        Assert.Equal(3, fired);
        Assert.False(timer.Change(Tick, Tick));
    }

    [Fact]
    public async Task Threads_EndWithTheLastTimer_AndStartWithTheNext()
    {
        for (var round = 0; round < 2; round++)
        {
            var threads = new ConcurrentQueue<Thread>();
            var timer = _time.CreateTimer(_ => threads.Enqueue(Thread.CurrentThread), null, Tick, Tick);
            await Eventually.TrueAsync(() => threads.Count >= 4, () => $"it has fired {threads.Count} times");
            await timer.DisposeAsync();

            await Eventually.TrueAsync(() => !threads.Any(thread => thread.IsAlive), () => "a thread is left");
        }
    }
}
