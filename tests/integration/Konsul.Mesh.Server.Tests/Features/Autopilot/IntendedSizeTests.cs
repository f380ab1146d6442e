using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Autopilot;

public sealed class IntendedSizeTests
{
    private readonly ManualTimeProvider _time = new();

    /// <summary>Two replacements are started first (hashicorp/consul#4017), or the cluster is grown for good.</summary>
    [Theory]
    [InlineData(59, 3)]
    [InlineData(61, 5)]
    public void LargerSize_CountsAfterAnHour(int minutes, int intended) => Assert.Equal(intended, After(expected: 3, (3, 0), (5, minutes)));

    /// <summary>Servers that die one by one do not make it smaller (hashicorp/consul#5922).</summary>
    [Fact]
    public void ExpectedSize_IsNeverUndercut() => Assert.Equal(5, After(expected: 5, (5, 10), (4, 120)));

    [Fact]
    public void StepsOfAClusterThatIsBeingFormed_DoNotCount() =>
        Assert.Equal(5, After(expected: 1, (1, 10), (2, 0), (3, 0), (4, 0), (5, 0)));

    [Fact]
    public void ClusterThatWasGrownLongAgo_IsReplacedAtThatSize() => Assert.Equal(5, After(expected: 3, (3, 0), (5, 120), (6, 5)));

    private int After(int expected, params (int Voters, int Minutes)[] history)
    {
        var (size, intended) = (new IntendedSize(expected, _time), 0);
        foreach (var (voters, minutes) in history)
        {
            intended = size.Observe(voters);
            for (var minute = 0; minute < minutes; minute++)
            {
                _time.Advance(TimeSpan.FromMinutes(1));
                intended = size.Observe(voters);
            }
        }

        return intended;
    }
}
