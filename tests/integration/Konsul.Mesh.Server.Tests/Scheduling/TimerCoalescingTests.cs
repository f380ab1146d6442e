using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Scheduling;

public sealed class TimerCoalescingTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly ManualTimeProvider _time = new();

    public TimerCoalescingTests() => _time.Advance(_time.UntilNextRound(Second));

    [Theory]
    [InlineData(0, 1000, 1000)]
    [InlineData(130, 1000, 870)]
    [InlineData(130, 500, 370)]
    [InlineData(997, 1000, 1000)]
    [InlineData(130, 50, 50)]
    [InlineData(130, 0, 0)]
    public void Round_FallsOnAMultipleOfItsInterval_UnlessThatIsAtOnce(int elapsed, int interval, int expected)
    {
        _time.Advance(TimeSpan.FromMilliseconds(elapsed));

        Assert.Equal(expected, _time.UntilNextRound(TimeSpan.FromMilliseconds(interval)).TotalMilliseconds);
    }
}
