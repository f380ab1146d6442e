using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Tests.Loops;

public sealed class SlicePolicyTests
{
    private const int Second = 1_000_000;
    private readonly SlicePolicy _policy = new(Second);
    private long _now;

    [Fact]
    public void CountTurn_AsTheRateRisesAndFalls_ChangesOnceEachWay()
    {
        Assert.Equal((0, true), RunForASecond(turns: 3000));
        Assert.Equal((1, false), RunForASecond(turns: 10_000));
        Assert.Equal((0, false), RunForASecond(turns: 3000));
        Assert.Equal((1, true), RunForASecond(turns: 1000));
    }

    [Fact]
    public void CountTurn_AfterABusyTimeAndAPause_WantsShortSlicesAtOnce()
    {
        RunForASecond(turns: 10_000);

        Assert.True(_policy.CountTurn(_now + Second));
        Assert.True(_policy.WantsShortSlices);
    }

    private (int Changes, bool WantsShortSlices) RunForASecond(int turns) =>
        (Enumerable.Range(0, turns).Count(_ => _policy.CountTurn(_now += Second / turns)), _policy.WantsShortSlices);
}
