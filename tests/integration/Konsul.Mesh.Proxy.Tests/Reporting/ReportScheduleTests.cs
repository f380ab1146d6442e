using Konsul.Mesh.Proxy.Sidecar.Reporting;

namespace Konsul.Mesh.Proxy.Tests.Reporting;

public sealed class ReportScheduleTests
{
    /// <param name="asked">The intervals per report that the server asks for during each interval.</param>
    /// <param name="expected">The promise of each report, and a dot for an interval without one.</param>
    [Theory]
    [InlineData(0, "0000", "1111")]
    [InlineData(3, "444444444", "4...4...4")]
    [InlineData(0, "444444444", "4..4...4.")]
    [InlineData(1, "114444444", "114...4..")]
    [InlineData(0, "114444444", "1144...4.")]
    [InlineData(3, "44114444", "4.114...")]
    public void EndInterval_SlowsDownOnlyAfterAPromise_AndSpeedsUpAtOnce(int phase, string asked, string expected)
    {
        var (schedule, reports) = (new ReportSchedule(phase), "");
        foreach (var digit in asked)
        {
            schedule.IntervalsPerReport = digit - '0';
            reports += schedule.EndInterval() ? $"{schedule.Promised}" : ".";
        }

        Assert.Equal(expected, reports);
    }
}
