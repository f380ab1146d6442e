namespace Konsul.Mesh.TestKit.Tests;

public sealed class ManualTimeProviderTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly List<string> _fired = [];

    private TimeSpan Elapsed => _time.GetUtcNow() - DateTimeOffset.UnixEpoch;

    [Fact]
    public async Task Fire_BeforeTheTimerIsArmed_WaitsWithTheClockStill()
    {
        using var other = Arm("other", 9 * Second);

        var firing = _time.FireAsync(5 * Second);

        Assert.False(firing.IsCompleted);
        Assert.Equal(TimeSpan.Zero, Elapsed);
        using var late = Arm("late", 5 * Second);
        await firing;
        Assert.Equal(["late"], _fired);
        Assert.Equal(5 * Second, Elapsed);
    }

    [Fact]
    public async Task Fire_TimersArmedEarlier_AdvancesExactlyToTheLastOfThatLength()
    {
        using var first = Arm("first", 5 * Second);
        _time.Advance(2 * Second);
        using var second = Arm("second", 5 * Second);
        _time.Advance(Second);
        using var shorter = Arm("shorter", Second);

        await _time.FireAsync(5 * Second);

        Assert.Equal(["shorter", "first", "second"], _fired);
        Assert.Equal(7 * Second, Elapsed);
    }

    [Fact]
    public async Task Fire_WithACount_WaitsForThemAll()
    {
        using var first = Arm("first", Second);

        var firing = _time.FireAsync(Second, count: 2);

        Assert.False(firing.IsCompleted);
        using var second = Arm("second", Second);
        await firing;
        Assert.Equal(["first", "second"], _fired);
    }

    [Fact]
    public async Task Fire_PeriodicTimer_MatchesItsFirstWaitAndThenItsPeriod()
    {
        using var timer = Arm("tick", Second, period: 3 * Second);

        await _time.FireAsync(Second);
        await _time.FireAsync(3 * Second);

        Assert.Equal(["tick", "tick"], _fired);
        Assert.Equal(4 * Second, Elapsed);
    }

    [Fact]
    public async Task Fire_TimersThatNoLongerWaitThatLong_TimesOutAndListsTheArmedOnes()
    {
        using var spent = Arm("spent", Second);
        using var changed = Arm("changed", Second);
        changed.Change(7 * Second, Timeout.InfiniteTimeSpan);
        Arm("disposed", Second).Dispose();
        using var other = Arm("other", 3 * Second);
        _time.Advance(Second);

        var error = await Assert.ThrowsAsync<TimeoutException>(() => _time.FireAsync(Second, timeout: TimeSpan.Zero));

        Assert.Contains("a timer of 00:00:01 is armed", error.Message, StringComparison.Ordinal);
        Assert.EndsWith("armed timers: 00:00:03 (due in 00:00:02), 00:00:07 (due in 00:00:06)", error.Message, StringComparison.Ordinal);
        Assert.Equal(Second, Elapsed);
    }

    [Fact]
    public async Task Armed_WithSuchATimer_SaysWhenItIsDueAndFiresNothing()
    {
        using var timer = Arm("timer", 5 * Second);

        var due = await _time.ArmedAsync(5 * Second);

        Assert.Equal(DateTimeOffset.UnixEpoch + (5 * Second), due);
        Assert.Empty(_fired);
    }

    private ITimer Arm(string name, TimeSpan length, TimeSpan? period = null) =>
        _time.CreateTimer(_ => _fired.Add(name), null, length, period ?? Timeout.InfiniteTimeSpan);
}
