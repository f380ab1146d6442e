using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>Runs the app's health checks once it has started. A degraded app still takes calls.</summary>
/// <param name="checks">Null if the app has none.</param>
/// <param name="changed">Called when <see cref="Problem"/> changes.</param>
internal sealed class AppHealth(ChosenChecks? checks, MeshSettings settings, Readiness readiness, Action changed, TimeProvider time)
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
    private async Task<string?> CheckAsync(ChosenChecks chosen, CancellationToken cancellation)
    {
        using var deadline = new Deadline(settings.CheckTimeout, time, cancellation);
        var names = chosen.ListNames();
        var hasPassed = new bool[names.Count];
        try
        {
            var runs = names.Select(async (name, i) => hasPassed[i] = await chosen.PassesAsync(name, deadline.Token));
            await Task.WhenAll(runs).WaitAsync(deadline.Token);
            return hasPassed.Contains(false) ? $"Unhealthy: {NotPassed()}." : null;
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            return cancellation.IsCancellationRequested ? Problem : $"The app's health checks timed out: {NotPassed()}.";
        }
        catch (Exception e)
        {
            // A check whose dependencies cannot be created throws instead of failing.
            return $"The app's health checks threw {e.GetType().Name}.";
        }

        string NotPassed() => string.Join(", ", names.Where((_, i) => !hasPassed[i]));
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
