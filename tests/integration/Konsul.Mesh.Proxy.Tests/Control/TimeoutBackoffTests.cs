using Konsul.Mesh.Proxy.Control;

namespace Konsul.Mesh.Proxy.Tests.Control;

public sealed class TimeoutBackoffTests
{
    [Theory]
    [InlineData("T", 1)]
    [InlineData("TRTRT", 1)]
    [InlineData("TT", 2)]
    [InlineData("TTT", 4)]
    [InlineData("TTTTTTT", 8)]
    [InlineData("TTTR", 4)]
    public void Scale_GrowsOnlyWithConsecutiveTimeouts(string checks, int seconds) =>
        Assert.Equal(TimeSpan.FromSeconds(seconds), After(checks));

    [Theory]
    [InlineData(TimeoutBackoff.Recovery - 1, 4)]
    [InlineData(TimeoutBackoff.Recovery, 2)]
    [InlineData(5 * TimeoutBackoff.Recovery, 1)]
    public void Scale_ShrinksWhileTheServersRespond(int responses, int seconds) =>
        Assert.Equal(TimeSpan.FromSeconds(seconds), After("TTT" + new string('R', responses)));

    private static TimeSpan After(string checks)
    {
        var backoff = new TimeoutBackoff();
        foreach (var check in checks)
        {
            if (check == 'T')
                backoff.RecordTimeout();
            else
                backoff.RecordResponse();
        }

        return backoff.Scale(TimeSpan.FromSeconds(1));
    }
}
