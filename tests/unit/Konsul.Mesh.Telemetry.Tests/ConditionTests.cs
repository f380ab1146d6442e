using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Telemetry.Tests;

public sealed class ConditionTests : IDisposable
{
    private readonly ManualTimeProvider _time = new();
    private readonly MetricRegistry _metrics;
    private readonly LoggingSetup _logging;
    private readonly Condition _condition;

    public ConditionTests()
    {
        _metrics = new MetricRegistry(_time);
        _logging = new LoggingSetup(Stream.Null, LogFormat.Text, LogLevel.Error, _time, _metrics);
        _condition = new Condition(_logging.Factory.CreateLogger<ConditionTests>(), "cache", "Mend it.");
    }

    private IEnumerable<string> Messages => _logging.Conditions.Lasting.Select(condition => condition.Message);

    public void Dispose()
    {
        _logging.Dispose();
        _metrics.Dispose();
    }

    [Fact]
    public void Set_IsReportedOnceItHasLasted_WithItsLatestMessage_AtAnyLogLevel()
    {
        _condition.Set("first");
        Assert.Empty(Messages);

        _time.Advance(TimeSpan.FromHours(1));
        _condition.Set("second");

        Assert.Equal(["second"], Messages);
        Assert.Contains(_metrics.Read(), reading => reading.Name.EndsWith("condition", StringComparison.Ordinal));
        _condition.Clear();
        Assert.Empty(Messages);
    }

    [Fact]
    public void Fail_IsReportedWhileAttemptsKeepFailing()
    {
        _condition.Fail("once");
        _time.Advance(ConditionRegistry.Grace);
        Assert.Empty(Messages);

        _condition.Fail("again");
        Assert.Equal(["again"], Messages);

        _time.Advance(2 * _condition.FailureLasts);
        Assert.Empty(Messages);
        _condition.Fail("much later");
        Assert.Empty(Messages);
    }

    [Fact]
    public void Message_LosesItsCredentialsAndLineBreaks()
    {
        _condition.Set("Cannot reach https://ann:hunter2@example.com/\nat all");
        _time.Advance(ConditionRegistry.Grace);

        Assert.DoesNotMatch("hunter2|\n", Assert.Single(Messages));
    }
}
