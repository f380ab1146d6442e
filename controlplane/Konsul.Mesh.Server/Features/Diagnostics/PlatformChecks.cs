using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The checks of Kubernetes clusters, from their controllers' reports. They need operator:read.</summary>
/// <param name="includesNamespace">Whether the request covers a tenant's namespace, and its token may read it.</param>
internal sealed class PlatformChecks(IEnumerable<StoredPlatformReport> reports, DateTimeOffset now, Func<string, bool> includesNamespace)
{
    /// <summary>After this the findings of a report are out of date.</summary>
    private static readonly TimeSpan OverdueAfter = 2 * PlatformReport.RefreshInterval;

    /// <summary>After this the cluster counts as removed, or as rolled back to a controller that does not report.</summary>
    private static readonly TimeSpan ForgottenAfter = TimeSpan.FromHours(1);

    private readonly List<StoredPlatformReport> _reports = [.. reports.Where(stored => now - stored.ReceivedAt < ForgottenAfter)];

    /// <summary>Whether any cluster has reported lately. If none has, the checks are left out.</summary>
    public bool HasClusters => _reports.Count > 0;

    /// <summary>Whether a report is recent enough for <see cref="Reported"/> to mean anything.</summary>
    public bool HasCurrentReports => !_reports.TrueForAll(IsOverdue);

    public IEnumerable<Finding> Controllers() =>
        from stored in _reports
        where IsOverdue(stored)
        select Finding.Warning(
            $"The controller last reported {Finding.Round(now - stored.ReceivedAt)} ago, so its cluster is not checked.",
            "Start it, and see in its log whether it reaches the servers. If you removed it, this warning ends an hour after that report.")
            .About(InCluster("konsul-controller", stored.Report));

    /// <param name="check">One of <see cref="PlatformCheck"/>.</param>
    public IEnumerable<Finding> Reported(string check) =>
        from stored in _reports
        where !IsOverdue(stored)
        from finding in stored.Report.Findings
        where finding.Check == check && (finding.Namespace.Length == 0 || includesNamespace(finding.Namespace))
        select new Finding(OutcomeOf(finding.Severity), finding.Message, finding.Fix)
        {
            Subject = InCluster(finding.Subject, stored.Report),
            Details = finding.Evidence.Length == 0 ? [] : [finding.Evidence],
        };

    private static string InCluster(string subject, PlatformReport report) =>
        report.Cluster.Length == 0 ? subject : $"{subject} in cluster {report.Cluster}";

    private static Outcome OutcomeOf(PlatformSeverity severity) => severity switch
    {
        PlatformSeverity.Error => Outcome.Error,
        PlatformSeverity.Skipped => Outcome.Skipped,
        _ => Outcome.Warning,
    };

    private bool IsOverdue(StoredPlatformReport stored) => now - stored.ReceivedAt > OverdueAfter;
}
