using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

public sealed class TokenBucketTests
{
    private readonly ManualTimeProvider _time = new();

    [Fact]
    public void TryTake_AThousandAtOnce_NotMore()
    {
        var allowance = TokenBucket.ForFlood(1000, _time);

        Assert.All(Enumerable.Range(0, 1000), _ => Assert.True(allowance.TryTake()));
        Assert.False(allowance.TryTake());
    }

    [Fact]
    public void TryTake_EachTokenRefunded_IsAllowed()
    {
        var allowance = TokenBucket.ForFlood(1000, _time);

        for (var i = 0; i < 10_000; i++)
        {
            Assert.True(allowance.TryTake());
            allowance.Refund();
        }
    }

    [Fact]
    public void TryTake_AHundredASecond_IsAllowed()
    {
        var allowance = TokenBucket.ForFlood(1000, _time);

        for (var i = 0; i < 10_000; i++)
        {
            Assert.True(allowance.TryTake());
            _time.Advance(TimeSpan.FromMilliseconds(10));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void TryTake_Rejected_CostsATokenOnlyWithDebt(bool allowsDebt)
    {
        var bucket = new TokenBucket(1, 1, allowsDebt, _time);
        Assert.True(bucket.TryTake());
        Assert.False(bucket.TryTake());

        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(!allowsDebt, bucket.TryTake());
    }
}
