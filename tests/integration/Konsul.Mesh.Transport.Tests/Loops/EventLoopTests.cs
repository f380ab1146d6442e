using System.Collections.Concurrent;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Tests.Loops;

public sealed class EventLoopTests : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    private readonly RecordingLogger _log = new(LogLevel.Warning);
    private readonly ManualTimeProvider _time = new();
    private readonly EventLoops _loops;
    private readonly EventLoop _loop;

    public EventLoopTests()
    {
        _loops = new EventLoops(new EventLoopOptions { Count = 1, Time = _time }, _log);
        _loop = _loops.All[0];
    }

    public ValueTask DisposeAsync() => _loops.DisposeAsync();

    [Fact]
    public async Task Post_FromManyThreads_RunsEachOnceOnTheLoopAndInTheOrderOfItsThread()
    {
        const int Threads = 8;
        const int Each = 20_000;
        var last = new int[Threads];
        var wrong = 0;
        var left = Threads * Each;
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        await Task.WhenAll(Enumerable.Range(0, Threads).Select(thread => Task.Run(() =>
        {
            for (var i = 1; i <= Each; i++)
            {
                var number = i;
                _loop.Schedule(
                    _ =>
                    {
                        wrong += _loop.IsCurrent && last[thread] == number - 1 ? 0 : 1;
                        last[thread] = number;
                        if (--left == 0)
                        {
                            done.SetResult();
                        }
                    },
                    null);
            }
        })));

        await done.Task.WaitAsync(Limit);
        Assert.Equal(0, wrong);
    }

    [Fact]
    public async Task AtTurnEnd_WithWorkPostedBefore_ComesAfterIt()
    {
        var order = new ConcurrentQueue<string>();
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Schedule(
            _ =>
            {
                _loop.AtTurnEnd(new Work(() => order.Enqueue("end")));
                order.Enqueue("first");
            },
            null);
        await _loop.RunAsync(() => { });

        // All three are there when the turn begins.
        await _loop.RunAsync(() =>
        {
            _loop.AtTurnEnd(new Work(() => order.Enqueue("end 2")));
            _loop.AtTurnEnd(new Work(done.SetResult));
            _loop.Post(new Work(() => order.Enqueue("posted later")));
        });

        await done.Task.WaitAsync(Limit);
        await _loop.RunAsync(() => { });
        Assert.Equal(["first", "end", "end 2", "posted later"], order);
    }

    [Fact]
    public async Task Timer_ByTheSystemsClock_FiresOnItsLoopAgainAndAgain()
    {
        await using var loops = new EventLoops(new EventLoopOptions { Count = 1 }, _log);
        var (loop, onLoop) = (loops.All[0], 0);
        using var later = loop.Time.CreateTimer(_ => { }, null, TimeSpan.FromHours(1), Timeout.InfiniteTimeSpan);

        using var timer = loop.Time.CreateTimer(_ => onLoop += loop.IsCurrent ? 1 : 0, null, TimeSpan.Zero, TimeSpan.FromMilliseconds(1));

        await Eventually.HoldsAsync("it has fired three times", () => Task.FromResult(Volatile.Read(ref onLoop) >= 3));
    }

    [Fact]
    public async Task PinnedLoops_HaveACoreEach_AndThreadsThatTheyStartHaveAll()
    {
        var cores = CoreAffinity.CoresOf(Environment.ProcessId);
        await using var loops = new EventLoops(new EventLoopOptions { Count = 2, ArePinned = true, Time = _time }, _log);
        var started = await loops.All[0].RunAsync(() => Task.Factory.StartNew(
            () =>
            {
                // As it is where the runtime lets a thread inherit.
                CoreAffinity.TryAllow(0, [cores[0]]);
                _time.Advance(TimeSpan.FromSeconds(1));
                return CoreAffinity.CoresOf(0);
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default));

        Assert.Equal(cores, await started);
        foreach (var loop in loops.All)
        {
            Assert.Equal(cores[loop.Index % cores.Length], Assert.Single(await loop.RunAsync(() => CoreAffinity.CoresOf(0))));
        }
    }

    [Fact]
    public async Task Work_ThatFails_IsReportedAndDoesNotEndTheLoop()
    {
        _loop.Post(new Work(() => throw new InvalidOperationException("mine")));

        Assert.True(await _loop.RunAsync(() => _loop.IsCurrent));
        Assert.Single(_log.Messages);
    }

    [Fact]
    public void Work_ThatBlocksTheLoop_IsReportedByNameButNotEachTime()
    {
        var watch = new LoopStallMonitor("loop 0", TimeSpan.FromMilliseconds(5), _time, _log, () => TimeSpan.FromMilliseconds(100));

        for (var i = 0; i < 3; i++)
        {
            KeepLoop();
        }

        _time.Advance(TimeSpan.FromSeconds(2));
        KeepLoop();

        Assert.Equal(2, _log.Messages.Count);
        Assert.Matches(@" for 300\.0 ms", _log.Messages[0]);
        Assert.Contains("; 2 ", _log.Messages[^1], StringComparison.Ordinal);
        Assert.All(_log.Messages, line => Assert.StartsWith("loop 0 was blocked by Work", line, StringComparison.Ordinal));

        void KeepLoop()
        {
            watch.Begin();
            watch.Next(new Work(() => { }));

            // Less by what the runtime took meanwhile.
            _time.Advance(TimeSpan.FromMilliseconds(400));
            watch.End();
        }
    }

    [Fact]
    public async Task Work_ThatDoesNotEnd_IsReportedWhileItRuns()
    {
        using var end = new ManualResetEventSlim();
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(new Work(() =>
        {
            started.SetResult();
            end.Wait();
        }));
        await started.Task;

        _time.Advance(TimeSpan.FromSeconds(3));
        end.Set();

        Assert.Contains(_log.Messages, line => line.StartsWith("loop 0 has been blocked by Work", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Timers_FireOnTheLoopWhenTheyAreDue()
    {
        var fired = new ConcurrentQueue<string>();
        using var late = Timer("late", 10, Timeout.InfiniteTimeSpan);
        using var early = Timer("early", 5, Timeout.InfiniteTimeSpan);
        using var ended = Timer("ended", 6, Timeout.InfiniteTimeSpan);
        using var often = Timer("often", 4, TimeSpan.FromSeconds(4));
        ended.Dispose();

        for (var second = 1; second <= 11; second++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));

            // The alarm posts the clock, and the clock posts the timers.
            await _loop.RunAsync(() => { });
            await _loop.RunAsync(() => { });
        }

        Assert.Equal(["often", "early", "often", "late"], fired);

        ITimer Timer(string name, int seconds, TimeSpan period) =>
            _loop.Time.CreateTimer(_ => fired.Enqueue(_loop.IsCurrent ? name : "elsewhere"), null, TimeSpan.FromSeconds(seconds), period);
    }

    [Fact]
    public async Task Dispose_WithWorkPosted_StillDoesItAndLaterWorkElsewhere()
    {
        var done = 0;
        using var begin = new ManualResetEventSlim();
        _loop.Post(new Work(begin.Wait));
        for (var i = 0; i < 100; i++)
        {
            _loop.Post(new Work(() => done++));
        }

        var ending = _loops.DisposeAsync();
        begin.Set();
        await ending;
        Assert.Equal(100, done);

        var later = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(new Work(later.SetResult));
        await later.Task.WaitAsync(Limit);
    }

    /// <summary>The load that activates a loop must not also deactivate it.</summary>
    [Theory]
    [InlineData(1, 0.7, 1)]
    [InlineData(1, 0.9, 2)]
    [InlineData(2, 0.9, 2)]
    [InlineData(2, 0.5, 1)]
    [InlineData(4, 3.5, 8)]
    [InlineData(8, 3.5, 8)]
    [InlineData(8, 0, 4)]
    [InlineData(1, 0, 1)]
    public void Needed_ForALoad_IsTheFewestSufficientLoops(int inUse, double busy, int expected) =>
        Assert.Equal(expected, EventLoops.Needed(inUse, busy));

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
