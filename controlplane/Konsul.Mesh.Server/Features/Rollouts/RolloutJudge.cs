using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Assesses the current step of any kind of rollout, and says for how long it has been watched.</summary>
internal sealed class RolloutJudge(ServerContext server, TrafficStore traffic, SampleCollector samples, HiddenEffects hiddenEffects)
{
    /// <summary>After an outage of this length, or the restore of an old snapshot, the baseline no longer describes the traffic.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMinutes(30);

    public StepClock Clock { get; } = new(server.Time);

    public async Task<Assessment> AssessAsync(Rollout rollout, CancellationToken cancellation)
    {
        // Two intervals have no counts in the sample: the one in which the step began, and the current one.
        var sampled = StepAge(rollout) - (2 * traffic.Settings.ReportInterval);
        var sample = await samples.CurrentStepAsync(rollout, Clock.AgeOf(rollout), cancellation);
        var assessment = Assessment.Of(OnThisClock(rollout), sample, sampled.TotalSeconds);
        return hiddenEffects.DoubtAbout(rollout) is { } doubt ? assessment with { Doubt = doubt } : assessment;
    }

    public bool IsOverdue(Rollout rollout) =>
        Clock.StoredAgeOf(rollout) > (rollout.Duration * RolloutSteps.MaxProlongation) + MaxDelay;

    /// <summary>For how long the step's calls have been reported.</summary>
    /// <param name="tenure">For how long this server has been the leader.</param>
    public TimeSpan Watched(Rollout rollout, TimeSpan tenure)
    {
        // A new leader may revert at once, but its step cannot end until the old leader's proxies have had time to report to it.
        var ledWholeStep = tenure >= Clock.AgeOf(rollout);
        var hasAllReports = ledWholeStep || tenure >= traffic.Settings.Silence;

        // The calls of the current interval have not been reported yet.
        return hasAllReports ? StepAge(rollout) - traffic.Settings.ReportInterval : TimeSpan.Zero;
    }

    /// <summary>Moves the step's start with a jump of the wall clock, so that readers see the time that has really passed.</summary>
    private Rollout OnThisClock(Rollout rollout)
    {
        var started = server.Time.GetUtcNow() - Clock.AgeOf(rollout);
        return (started - rollout.StepStartedAt).Duration() > traffic.Settings.Silence ? rollout with { StepStartedAt = started } : rollout;
    }

    /// <summary>The time since the step began. It starts again if all servers have restarted and so lost its traffic.</summary>
    private TimeSpan StepAge(Rollout rollout) =>
        TimeSpan.FromMilliseconds(Math.Min(traffic.Now - traffic.Since, Clock.AgeOf(rollout).TotalMilliseconds));
}
