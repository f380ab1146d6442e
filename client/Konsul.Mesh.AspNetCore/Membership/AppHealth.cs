using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Hosting.Admin;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>Runs the app's health checks once it has started. A degraded app still takes calls.</summary>
/// <param name="checks">Null if the app has none.</param>
/// <param name="changed">Called when <see cref="Problem"/> changes.</param>
internal sealed class AppHealth(HealthCheckService? checks, MeshSettings settings, Readiness readiness, Action changed, TimeProvider time)
{
    /// <summary>An app that has recovered should get its calls back soon, whatever the interval.</summary>
    private static readonly TimeSpan UnhealthyInterval = TimeSpan.FromSeconds(1);

    private readonly ReadinessCondition _condition = readiness.Add("app", "The app has not started yet.");

    /// <summary>Why the app should get no calls; null when it should.</summary>
    public string? Problem => _condition.Missing;

    /// <summary>Runs until it is canceled.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        if (checks is null)
        {
            Report(null);
            return;
        }

        while (!cancellation.IsCancellationRequested)
        {
            var problem = await CheckAsync(checks, cancellation);
            Report(problem);
            var pause = problem is null ? settings.CheckInterval : UnhealthyInterval;
            await Task.Delay(pause, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Names the failing checks but not their exceptions, because the catalog and the probe port show the text.</summary>
    private async Task<string?> CheckAsync(HealthCheckService service, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(settings.CheckTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            var report = await service.CheckHealthAsync(either.Token).WaitAsync(either.Token);
            var failing = report.Entries.Where(entry => entry.Value.Status == HealthStatus.Unhealthy).Select(entry => entry.Key).ToList();
            return failing.Count == 0 ? null : $"Unhealthy: {string.Join(", ", failing)}.";
        }
        catch (OperationCanceledException) when (either.IsCancellationRequested)
        {
            return cancellation.IsCancellationRequested ? Problem : "The app's health checks timed out.";
        }
        catch (Exception e)
        {
            // A check whose dependencies cannot be created throws instead of failing.
            return $"The app's health checks threw {e.GetType().Name}.";
        }
    }

    private void Report(string? problem)
    {
        if (problem == Problem)
        {
            return;
        }

        if (problem is null)
        {
            _condition.Met();
        }
        else
        {
            _condition.NotMet(problem);
        }

        changed();
    }
}
