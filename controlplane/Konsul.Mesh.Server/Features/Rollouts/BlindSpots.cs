using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>
/// Finds what a sample cannot show. Harm may leave no bad call behind: callers may stop, or their calls may be in no report. So a step
/// passes only if enough calls were seen, in total and from each caller that was steady before. The counts are those of the whole step, so
/// a caller that stops late in it is missed. A reason names no service but those of the entries.
/// </summary>
/// <param name="seconds">For how long the sample's calls were reported.</param>
/// <param name="trial">Null for a rollout of config entries.</param>
internal sealed class BlindSpots(Rollout rollout, Sample sample, double seconds, TrialSample? trial)
{
    private const int MinCallsBefore = Assessment.MinCallsBefore;
    private const int MinCallsAfter = 100;

    /// <summary>The part of the earlier rate that a pass needs, allowing for bursts, or for the drift during a long release.</summary>
    private const double MinRateKept = 0.2;

    /// <summary>The same for steady calls in the minutes after a guarded change.</summary>
    private const double MinSteadyRateKept = 0.5;

    private readonly Dictionary<CallGroup, long> _calls = sample.Groups.ToDictionary(series => series.Group, series => series.Calls);

    /// <returns>Null if there is none.</returns>
    public string? First() => Unreported() ?? Shortage() ?? SilentDestination() ?? SilentCaller();

    /// <summary>Looks at each caller and each datacenter whose calls were steady. One that calls in bursts may just be idle.</summary>
    public string? SilentCaller()
    {
        // A silent caller counts against a version only if its held instances have had a call.
        if (trial is not null && !sample.HasHeldCalls)
            return null;

        var minKept = TrialArms.Of(rollout) is null ? MinSteadyRateKept : MinRateKept;
        return (
            from before in rollout.Baselines
            where before is { IsSteady: true, Group: { Destination: null, Route: null } } && !HasPredictedDenials(before.Group)
            let expected = before.CallsIn(seconds)
            where expected > MinCallsBefore && _calls.GetValueOrDefault(before.Group) < minKept * expected
            let subject = rollout.Scopes[before.Group.Scope].Subject
            select $"Most calls of a steady caller that {subject} affects have stopped, or are no longer reported.").FirstOrDefault();
    }

    private string? Unreported() => sample.IsPartial ? "The calls of a datacenter could not be seen in full." : null;

    private string? Shortage()
    {
        if (TrialArms.Of(rollout) is { } arms)
        {
            var stable = trial?.ReferenceCalls ?? Comparisons.StableBaselines(rollout).Sum(baseline => baseline.Total.Calls);
            var period = rollout.Canary is null ? "a trial" : "a step";
            return stable >= MinCallsBefore && rollout.Calls >= MinCallsAfter ? null
                : $"Too little traffic: {period} needs {MinCallsAfter} calls on {arms.NewName} and {MinCallsBefore} on {arms.OldName}.";
        }

        // A service that the change first routes calls to has no earlier ones.
        var newTargets = rollout.Scopes.SelectMany(scope => scope.Services.Except(scope.Before).Where(s => s != scope.Subject)).ToHashSet();
        var subjects = rollout.Scopes.Select(scope => scope.Subject).Distinct().ToList();
        var established = subjects.TrueForAll(newTargets.Contains) ? subjects : subjects.Except(newTargets);
        return established.Select(ShortageOf).FirstOrDefault(reason => reason is not null);
    }

    private string? ShortageOf(string subject)
    {
        var before = rollout.Baselines.Where(b => b.Group.IsTotal && rollout.Scopes[b.Group.Scope].Subject == subject).ToList();
        var after = before.Sum(baseline => _calls.GetValueOrDefault(baseline.Group));
        if (before.Sum(b => b.Total.Calls) < MinCallsBefore)
            return $"Too little traffic: {subject} had fewer than {MinCallsBefore} calls from allowed callers before the change.";
        if (after < MinCallsAfter)
            return $"Too little traffic: {subject} had fewer than {MinCallsAfter} calls after the change.";
        if (after < MinRateKept * before.Sum(b => b.CallsIn(seconds)))
            return $"Too little traffic: most calls of {subject} have stopped, hang or are no longer reported.";
        return null;
    }

    /// <summary>
    /// Finds a destination that is no longer called. No report has the requests that fail in a gateway's TLS handshake, nor the clients
    /// that wait for a greeting, as MySQL's do, while their proxy waits for HTTP. In a whole mesh, only steady calls count.
    /// </summary>
    private string? SilentDestination() => (
        from before in rollout.Baselines
        let scope = rollout.Scopes[before.Group.Scope]
        where scope.HasWildcard && before.CallsIn(seconds) > MinCallsBefore && !_calls.ContainsKey(before.Group)
        where scope.Source is not null || (before is { IsSteady: true, Group.Destination: not null } && !HasPredictedDenials(before.Group))
        select scope.Source is not null
            ? $"{scope.Subject} has stopped calling one of its destinations."
            : $"The steady calls to a service that {scope.Subject} affects have stopped.").FirstOrDefault();

    /// <summary>Those calls are left out of the sample.</summary>
    private bool HasPredictedDenials(CallGroup group) =>
        rollout.PredictedDenials.Any(denial => group.Source is null || denial.Source == group.Source);
}
