using System.Collections.Concurrent;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>
/// Marks TTL checks critical when updates stop. Timers are local to the process; only the expiry command is replicated. Without a store, a
/// restart resets every TTL.
/// </summary>
public sealed class TtlExpiry(
    DeadlineScheduler scheduler, CheckReporter reporter, Func<HealthCheck, HealthCheck?> current, ITtlStore? store,
    CancellationToken stopping)
{
    private readonly ConcurrentDictionary<string, TimeSpan> _known = new(StringComparer.Ordinal);

    /// <summary>Resumes the timers of a previous process, and fails the checks whose TTL has run out meanwhile.</summary>
    public async Task RestoreAsync(IEnumerable<HealthCheck> checks)
    {
        foreach (var check in checks.Where(check => check.Type == CheckKind.Ttl))
        {
            if (check.Definition.Ttl - store?.SinceReport(check.CheckId) is not { } left)
                continue;
            _known[check.CheckId] = check.Definition.Ttl;
            if (left > TimeSpan.Zero)
                scheduler.Set(Key(check), left, () => _ = ExpireAsync(check));
            else
                await ExpireAsync(check);
        }
    }

    public void Updated(HealthCheck check)
    {
        if (check.Type != CheckKind.Ttl)
            return;
        if (!_known.TryGetValue(check.CheckId, out var ttl) || ttl != check.Definition.Ttl)
            Reported(check);
        else if (check.Status != CheckStatus.Critical) // A registration can set the status of an expired check.
            scheduler.SetIfAbsent(Key(check), ttl, () => _ = ExpireAsync(check));
    }

    public void Removed(HealthCheck check)
    {
        if (!_known.TryRemove(check.CheckId, out _))
            return;
        scheduler.Cancel(Key(check));
        store?.Remove(check.CheckId);
    }

    /// <summary>Restarts the check's TTL.</summary>
    public void Reported(HealthCheck check)
    {
        _known[check.CheckId] = check.Definition.Ttl;
        scheduler.Set(Key(check), check.Definition.Ttl, () => _ = ExpireAsync(check));
        store?.Record(check.CheckId);
    }

    private async Task ExpireAsync(HealthCheck check)
    {
        if (current(check) is not { Type: CheckKind.Ttl, Status: not CheckStatus.Critical } now || WorkloadChecks.IsMonitored(now))
            return;
        var output = $"{LivenessChecks.TtlExpired}: no report for {DurationText.Format(now.Definition.Ttl)}. Last output: {now.Output}";

        // A whole TTL again, since whatever failed this write may also have failed the service's reports.
        if (!await reporter.ReportAsync(now, CheckStatus.Critical, output, CheckCause.NoResponse, stopping))
            scheduler.SetIfAbsent(Key(check), now.Definition.Ttl, () => _ = ExpireAsync(check));
    }

    private static string Key(HealthCheck check) => $"ttl {check.CheckId}";
}
