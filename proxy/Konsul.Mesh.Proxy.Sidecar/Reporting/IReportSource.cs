using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>What a proxy reports.</summary>
internal interface IReportSource
{
    ProxyStatus Status(string version, DateTimeOffset now);

    RateLimitsReport DescribeRateLimits() => new() { Redis = "none" };

    /// <summary>The traffic since the last call.</summary>
    TrafficInterval Collect();

    /// <summary>
    /// Ends an interval that has no report of its own. Whether a slow call counts as overdue depends on how often that is checked, and a
    /// rollout compares long reports with short ones.
    /// </summary>
    void CountOverdueCalls()
    {
    }
}
