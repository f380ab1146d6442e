using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

public sealed class HealthCheckCounterTests
{
    [Theory]
    [InlineData("--", true)]
    [InlineData("--+--", true)]
    [InlineData("---", false)]
    [InlineData("---+-+", false)]
    [InlineData("---++", true)]
    public void Add_ChangesOnlyAfterEnoughInARow(string answers, bool isHealthy)
    {
        var streak = new HealthCheckCounter();
        var changes = 0;

        foreach (var answer in answers)
        {
            changes += streak.Add(answer == '+', new ActiveHealthCheck()) ? 1 : 0;
        }

        Assert.Equal(isHealthy, streak.IsHealthy);
        Assert.Equal(isHealthy, changes % 2 == 0);
    }
}
