using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>What a trial knows apart from its calls.</summary>
/// <param name="Share">The part of the calls that proxies give to the held instances, unless it is widened.</param>
/// <param name="MustPass">Whether a lack of calls keeps the version held.</param>
/// <param name="MayWiden">Whether every server can store a wider share.</param>
internal sealed record TrialFacts(HealthEvidence Health, double Share, bool MustPass, bool MayWiden);

/// <summary>The transitions of a running <see cref="Trial"/>, as pure functions.</summary>
internal static class TrialSteps
{
    /// <summary>A trial waits once for a doubt to clear, and no longer, because a pipeline with a deadline waits for it.</summary>
    private const int MaxProlongation = 2;

    /// <summary>Held instances that were due this many calls and got less than a tenth are starved, and not by chance.</summary>
    private const int MinDueCalls = 20;

    private const double StarvedPart = 0.1;

    /// <summary>The shares in percent that a starved trial goes through, each after the time at which it is given.</summary>
    private static readonly (TimeSpan After, int Percent)[] Widenings = [(TimeSpan.FromSeconds(10), 50), (TimeSpan.FromSeconds(25), 100)];

    /// <summary>
    /// A regression of the calls or of the instances' health rejects the version at any time. Nothing else ends a trial while its
    /// instances are down or have only just recovered. When the time is up, a sign of harm rejects the version too. A mere lack of calls
    /// releases it, because a quiet service could otherwise never be deployed, unless it must pass.
    /// </summary>
    /// <param name="watched">For how long the trial's calls have been reported.</param>
    /// <returns>The trial to store; null to go on watching.</returns>
    public static Trial? Next(Trial trial, Assessment assessment, TrialFacts facts, TimeSpan watched, DateTimeOffset now)
    {
        if (VerdictOf(trial, assessment, facts, watched) is { } verdict)
            return trial.With(assessment.Rollout).End(verdict, now);

        return WiderPercent(trial, assessment, facts, watched) is { } percent
            ? trial.With(trial.Plan with { WidenedPercent = percent })
            : null;
    }

    private static TrialVerdict? VerdictOf(Trial trial, Assessment assessment, TrialFacts facts, TimeSpan watched)
    {
        var (version, duration, health) = (trial.Plan.Version, trial.Stored.Duration, facts.Health);
        if (assessment.Regression is { } regression)
            return new TrialVerdict.Rejected($"The calls to {version} regressed: {regression.Metric}.", RejectionCause.Regression);
        if (health.Regression is { } fault)
            return new TrialVerdict.Rejected($"An instance of {version} {fault}, unlike the other instances.", RejectionCause.Regression);

        var mayGetCalls = assessment.Rollout.Calls > 0 || trial.Plan.WidenedPercent > 0;
        if (!RolloutSteps.IsDue(assessment, watched, assessment.Doubt is not null && mayGetCalls ? MaxProlongation : 1))
            return null;

        // A second failure, or a longer one, would be a regression.
        var isSettled = health.IsReady && (health.SinceFailure is null || health.SinceFailure >= duration);
        if (!isSettled && watched < (duration * MaxProlongation) + RolloutSteps.MaxWaitForWarmUp)
            return null;

        return assessment switch
        {
            { IsSuspicious: true, Doubt: { } doubt } => new TrialVerdict.Rejected(doubt, RejectionCause.Doubt),
            _ when !health.IsReady => new TrialVerdict.Postponed($"{version} is not ready. It gets a new trial when it is."),
            { Doubt: null } => new TrialVerdict.Released($"The calls to {version} are as good as the others.", HasPassed: true),
            _ when facts.MustPass =>
                new TrialVerdict.Rejected($"{version} could not be judged, and stays held. {assessment.Doubt}", RejectionCause.Doubt),
            _ => new TrialVerdict.Unjudged($"{version} was released, but not judged. {assessment.Doubt}"),
        };
    }

    /// <summary>
    /// With session affinity or a hash, a few keys can carry all calls, and all of them may miss the held instances' share. The share then
    /// grows until one falls into it. If that leaves the old instances without calls, the version is compared with the past.
    /// </summary>
    /// <returns>Null if the share stays as it is.</returns>
    private static int? WiderPercent(Trial trial, Assessment assessment, TrialFacts facts, TimeSpan watched)
    {
        var (toNew, toOld) = assessment.Split;
        var due = facts.Share * (toNew + toOld);
        var isStarved = due >= MinDueCalls && toNew < StarvedPart * due;
        if (!isStarved || !facts.MayWiden || !facts.Health.IsReady)
            return null;

        var next = Array.Find(Widenings, step => step.Percent > trial.Plan.Percent);
        return next.Percent > 0 && watched >= next.After ? next.Percent : null;
    }
}
