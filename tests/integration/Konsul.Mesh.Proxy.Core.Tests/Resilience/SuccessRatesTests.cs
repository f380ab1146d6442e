using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Resilience;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

public sealed class SuccessRatesTests
{
    [Fact]
    public void Outliers_OneMuchWorseThanTheOthers_IsFound() =>
        Assert.Equal([4], SuccessRates.Outliers([(99, 100), (98, 100), (99, 100), (100, 100), (60, 100)], OutlierDetection.Default));

    [Fact]
    public void Outliers_AllEquallyBad_AreNone() =>
        Assert.Empty(SuccessRates.Outliers([(50, 100), (50, 100), (50, 100), (50, 100), (50, 100)], OutlierDetection.Default));

    [Fact]
    public void Outliers_WithFewInstancesOrRequests_AreNone()
    {
        Assert.Empty(SuccessRates.Outliers([(100, 100), (100, 100), (100, 100), (0, 100)], OutlierDetection.Default));
        Assert.Empty(SuccessRates.Outliers([(99, 99), (99, 99), (99, 99), (99, 99), (0, 99)], OutlierDetection.Default));
    }

    [Fact]
    public void Outliers_ByFailurePercent_AreAllAboveIt() =>
        Assert.Equal([0, 2], SuccessRates.Outliers([(7, 50), (8, 50), (0, 50), (50, 50), (50, 50)], new OutlierDetection { FailurePercent = 85 }));
}
