using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Tests.Routing;

public sealed class WeylSequenceTests
{
    [Theory]
    [InlineData(WeylSequence.Split)]
    [InlineData(WeylSequence.Mirror)]
    [InlineData(WeylSequence.Delay)]
    [InlineData(WeylSequence.Abort)]
    public void Next_Any10000InARow_HoldEachHundredthOfAPercentOnce(uint step)
    {
        var sequence = new WeylSequence(step);
        for (var i = 0; i < 777; i++)
        {
            sequence.Next();
        }

        var slots = Enumerable.Range(0, 10_000).Select(_ => sequence.Next() / 100).ToHashSet();

        Assert.Equal(10_000, slots.Count);
        Assert.Equal((0, 9999), (slots.Min(), slots.Max()));
    }

    [Theory]
    [InlineData(0.01, 1)]
    [InlineData(33.33, 3333)]
    [InlineData(99.99, 9999)]
    [InlineData(0, 0)]
    [InlineData(100, 10_000)]
    public void Takes_Share_IsExactOver10000(double percent, int taken)
    {
        var sequence = new WeylSequence(WeylSequence.Split);

        Assert.Equal(taken, Enumerable.Range(0, 10_000).Count(_ => sequence.Takes(percent)));
    }

    [Fact]
    public void Next_ShortRuns_AreNearTheShareToo()
    {
        var sequence = new WeylSequence(WeylSequence.Split);
        var low = 0;
        for (var count = 1; count <= 1000; count++)
        {
            low += sequence.Next() < RouteShare.Whole / 10 ? 1 : 0;
            Assert.InRange(low, (count / 10d) - 3, (count / 10d) + 3);
        }
    }

    [Fact]
    public void Next_PartsFinerThanAHundredth_AreExactOverAMillion()
    {
        var sequence = new WeylSequence(WeylSequence.Split);

        Assert.Equal(RouteShare.Whole, Enumerable.Range(0, RouteShare.Whole).Select(_ => sequence.Next()).ToHashSet().Count);
    }
}
