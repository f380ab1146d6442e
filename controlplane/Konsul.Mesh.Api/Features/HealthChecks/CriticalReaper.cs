using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Deregisters a service, with its sidecar, whose check has been critical for its <c>DeregisterCriticalServiceAfter</c>, at least a minute.</summary>
internal sealed class CriticalReaper(
    DeadlineScheduler scheduler, CheckReporter reporter, Func<CatalogView> catalog, ILogger<CriticalReaper> log, CancellationToken stopping)
{
    public static readonly TimeSpan Floor = TimeSpan.FromMinutes(1);

    /// <summary>Checks with a running timer, started when the check turns critical or the server starts.</summary>
    private readonly HashSet<string> _running = new(StringComparer.Ordinal);

    /// <summary>Called by one thread at a time.</summary>
    public void Updated(HealthCheck check)
    {
        var after = check.Definition.DeregisterCriticalServiceAfter;
        if (after == default || check.ServiceId.Length == 0 || check.Status != CheckStatus.Critical)
            Removed(check);
        else if (_running.Add(check.CheckId))
            scheduler.Set(Key(check), after > Floor ? after : Floor, () => _ = ReapAsync(check));
    }

    public void Removed(HealthCheck check)
    {
        if (_running.Remove(check.CheckId))
            scheduler.Cancel(Key(check));
    }

    private async Task ReapAsync(HealthCheck check)
    {
        var view = catalog();
        if (view.Check(check.Node, check.CheckId) is not { Status: CheckStatus.Critical } now || now.ServiceId != check.ServiceId)
            return;
        log.LogWarning(
            "Deregistered service {ServiceId}: its check {CheckId} was critical for {Time}",
            now.ServiceId, now.CheckId, DurationText.Format(now.Definition.DeregisterCriticalServiceAfter));
        var command = new Deregister { Node = now.Node, ServiceIds = [.. SidecarTranslator.WithSidecar(view, now.Node, now.ServiceId)] };
        if (!await reporter.ProposeAsync(command, stopping))
            scheduler.SetIfAbsent(Key(check), Floor, () => _ = ReapAsync(check));
    }

    private static string Key(HealthCheck check) => $"reap {check.CheckId}";
}
