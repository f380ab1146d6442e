using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Http.Overload;

public sealed class PoolDelayTests
{
    private readonly ManualTimeProvider _time = new();
    private readonly ManualPool _pool = new();

    [Theory]
    [InlineData(true, 200, 200, 200, 200, 200)]
    [InlineData(true, 5000, 200)]
    [InlineData(false, 200, 200, 200, 200)]
    [InlineData(false, 600, 600, 50, 600)]
    [InlineData(false, 5000)]
    [InlineData(false, 5000, 10)]
    public void IsStanding_OnlyAfterASecondOfSlowProbes_AndNotAfterOnePause(bool expected, params int[] delaysMs)
    {
        var delay = new PoolDelay(_pool.Schedule, _time);
        foreach (var ms in delaysMs)
        {
            delay.IsStanding();
            _time.Advance(TimeSpan.FromMilliseconds(ms));
            _pool.RunRound();
        }

        Assert.Equal(expected, delay.IsStanding());
    }

    [Fact]
    public void IsStanding_LoadEndsAndNoWorkArrives_StopsProbingAndRecovers()
    {
        var delay = new PoolDelay(_pool.Schedule, _time);
        delay.IsStanding();
        _time.Advance(PoolDelay.Period);
        _pool.RunRound();
        _time.Advance(PoolDelay.Period);
        Assert.True(delay.IsStanding());

        _pool.RunRound();
        _pool.RunRound();

        Assert.Equal(0, _pool.Count);
        Assert.False(delay.IsStanding());
    }
}
