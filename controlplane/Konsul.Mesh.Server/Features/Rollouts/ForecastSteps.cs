using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The transitions that a <see cref="Forecast"/> decides, as pure functions.</summary>
internal static class ForecastSteps
{
    /// <summary>
    /// Ends a harmful rollout as it starts. It counts as reverted, because the previous revisions are in force, but no caller has to
    /// suffer the change first.
    /// </summary>
    public static SetRollout Refuse(Rollout rollout, Forecast forecast, DateTimeOffset now)
    {
        var refused = WithForecast(rollout, forecast) with
        {
            Entries = [.. rollout.Entries.Select(entry => entry with { IsKept = false })],
            IsRestored = true,
            StartedAt = now,
            StepStartedAt = now,
        };
        return RolloutSteps.End(refused, RolloutStatus.Reverted, $"{ReasonOf(forecast)} Nothing was written.", now);
    }

    public static bool IsRefused(Rollout rollout) => rollout.Status == RolloutStatus.Reverted && rollout.EndedAt == rollout.StartedAt;

    /// <summary>Whether a step ends a rollout and accepts its change, for good or for lack of evidence.</summary>
    public static bool Accepts(SetRollout step) =>
        step.Rollout is { Status: RolloutStatus.Passed or RolloutStatus.Promoted or RolloutStatus.Inconclusive, IsRestored: false };

    /// <summary>Replaces a step that accepts a harmful change with a revert.</summary>
    /// <param name="running">The rollout before the step, which still has the revisions to restore.</param>
    public static SetRollout Review(Rollout running, SetRollout step, Forecast forecast, DateTimeOffset now)
    {
        var judged = WithForecast(step.Rollout, forecast);
        if (!forecast.IsHarmful)
            return step with { Rollout = judged };
        running = running with { Calls = judged.Calls, Evidence = judged.Evidence, Notes = judged.Notes };
        return RolloutSteps.Restore(running, RolloutStatus.Reverted, ReasonOf(forecast), now);
    }

    private static Rollout WithForecast(Rollout rollout, Forecast forecast)
    {
        // Evidence without a source takes its scope's, and a harm without one concerns every caller.
        var scope = rollout.Scopes.Index().FirstOrDefault(s => s.Item.Source is null).Index;
        var evidence = forecast.Harms.Take(Forecast.MaxHarms).Select(harm =>
            new Evidence(new(harm.Datacenter, scope, harm.Source, harm.Destination), harm.Cause, IsRegression: true, harm.Outcome));
        string[] omitted = forecast.Harms.Count > Forecast.MaxHarms ? ["More calls would fail than are listed."] : [];
        return rollout with
        {
            Evidence = [.. evidence, .. rollout.Evidence],
            Notes = [.. rollout.Notes.Union(forecast.Notes), .. omitted],
        };
    }

    private static string ReasonOf(Forecast forecast) => forecast.Harms[0].Cause == Harm.Export
        ? "The change takes a service from a peer that calls it."
        : "The change makes a proxyless app fail calls.";
}
