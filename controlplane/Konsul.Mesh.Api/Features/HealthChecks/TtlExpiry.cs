using System.Collections.Concurrent;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>
/// Turns TTL checks critical whose reports stay away. The deadlines are this process's, never in the state: time enters the state only as the
/// command that an expiry proposes. After a start every check has its whole TTL again.
/// </summary>
internal sealed class TtlExpiry(DeadlineScheduler scheduler, CheckReporter reporter, Func<HealthCheck, HealthCheck?> current, CancellationToken stopping)
{
    private readonly ConcurrentDictionary<string, TimeSpan> _known = new(StringComparer.Ordinal);

    public void Updated(HealthCheck check)
    {
        if (check.Type != CheckKind.Ttl)
            return;
        if (!_known.TryGetValue(check.CheckId, out var ttl) || ttl != check.Definition.Ttl)
            Reported(check);
    }

    public void Removed(HealthCheck check)
    {
        if (_known.TryRemove(check.CheckId, out _))
            scheduler.Cancel(Key(check));
    }

    /// <summary>The check was heard of: its time starts anew.</summary>
    public void Reported(HealthCheck check)
    {
        _known[check.CheckId] = check.Definition.Ttl;
        scheduler.Set(Key(check), check.Definition.Ttl, () => _ = ExpireAsync(check));
    }

    private async Task ExpireAsync(HealthCheck check)
    {
        if (current(check) is not { Type: CheckKind.Ttl, Status: not CheckStatus.Critical } now || WorkloadChecks.IsMonitored(now))
            return;
        var output = $"TTL expired: no report for {DurationText.Format(now.Definition.Ttl)}. Last output: {now.Output}";

        // A whole TTL again, since whatever failed this write may also have failed the service's reports.
        if (!await reporter.ReportAsync(now, CheckStatus.Critical, output, stopping).ConfigureAwait(false))
            scheduler.SetIfAbsent(Key(check), now.Definition.Ttl, () => _ = ExpireAsync(check));
    }

    private static string Key(HealthCheck check) => $"ttl {check.CheckId}";
}
