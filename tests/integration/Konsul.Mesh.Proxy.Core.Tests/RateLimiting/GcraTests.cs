using Konsul.Mesh.Proxy.Core.RateLimiting;

namespace Konsul.Mesh.Proxy.Core.Tests.RateLimiting;

public sealed class GcraTests
{
    [Theory]
    [InlineData(30, 60)]
    [InlineData(30, 1)]
    [InlineData(7, 0.3)]
    [InlineData(100_000, 1)]
    public void Take_AtOnce_GivesTheWholeBurstAndNothingMore(int limit, double window)
    {
        var budget = new Budget(limit / window, limit);
        var gcra = default(Gcra);

        var passed = Enumerable.Range(0, limit + 5).Count(_ => gcra.Take(budget, 1, 1_000) <= 0);

        Assert.Equal(limit, passed);
        Assert.Equal(window / limit, gcra.Take(budget, 1, 1_000), 6);
    }

    [Fact]
    public void Take_ForLong_GivesTheRate()
    {
        var budget = new Budget(3, 1);
        var gcra = default(Gcra);

        var passed = Enumerable.Range(0, 100_000).Count(i => gcra.Take(budget, 1, i * 0.01) <= 0);

        Assert.InRange(passed, 2_900, 3_001);
    }

    [Fact]
    public void Take_MoreThanTheBurst_CountsAsTheBurst()
    {
        var budget = new Budget(10, 5);
        var gcra = default(Gcra);

        Assert.Equal(0, gcra.Take(budget, 100, 0));
        Assert.Equal(0.1, gcra.Take(budget, 1, 0), 6);
        Assert.False(gcra.IsFull(0.4));
        Assert.True(gcra.IsFull(0.6));
    }
}
