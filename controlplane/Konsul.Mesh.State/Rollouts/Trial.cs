using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>The trial of a guarded version. Only this class knows how a <see cref="Rollout"/> without entries stores it.</summary>
public sealed class Trial
{
    private Trial(Rollout stored, DeploymentPlan plan) => (Stored, Plan) = (stored, plan);

    /// <summary>The stored form, which also has what a trial shares with other rollouts: its times, baselines and evidence.</summary>
    public Rollout Stored { get; }

    public DeploymentPlan Plan { get; }

    public string Id => Stored.Id;

    public bool IsRunning => Verdict is null;

    /// <summary>Null while it runs.</summary>
    public TrialVerdict? Verdict => Stored switch
    {
        { IsRunning: true } => null,
        { IsRestored: true, Status: RolloutStatus.Reverted } => new TrialVerdict.Rejected(Stored.Reason, RejectionCause.Regression),
        { IsRestored: true, Status: RolloutStatus.Aborted } => new TrialVerdict.Rejected(Stored.Reason, RejectionCause.Request),
        { IsRestored: true } => new TrialVerdict.Rejected(Stored.Reason, RejectionCause.Doubt),
        { Status: RolloutStatus.Passed } => new TrialVerdict.Released(Stored.Reason, HasPassed: true),
        { Status: RolloutStatus.Promoted } => new TrialVerdict.Released(Stored.Reason, HasPassed: false),
        { Status: RolloutStatus.Inconclusive } => new TrialVerdict.Unjudged(Stored.Reason),
        _ => new TrialVerdict.Postponed(Stored.Reason),
    };

    /// <returns>Null for a rollout of config entries.</returns>
    public static Trial? Of(Rollout rollout) => rollout is { Deployment: { } plan, Entries.IsEmpty: true } ? new(rollout, plan) : null;

    /// <summary>One that has yet to be stored.</summary>
    public static Trial Begin(string id, DeploymentPlan plan, TimeSpan duration, DateTimeOffset now)
    {
        var stored = new Rollout
        {
            Id = id,
            Stamp = new RevisionStamp(Rollout: id),
            Entries = [],
            Deployment = plan,
            Duration = duration,
            Scopes = [new CallScope(plan.Service, null, plan.Services, plan.Services)],
            StartedAt = now,
            StepStartedAt = now,
        };
        return new(stored, plan);
    }

    /// <param name="rollout">Its stored form, with other baselines, evidence, times or stamp.</param>
    public Trial With(Rollout rollout) => new(rollout, Plan);

    public Trial With(DeploymentPlan plan) => new(Stored with { Deployment = plan }, plan);

    public Trial End(TrialVerdict verdict, DateTimeOffset now)
    {
        var status = verdict switch
        {
            TrialVerdict.Released released => released.HasPassed ? RolloutStatus.Passed : RolloutStatus.Promoted,
            TrialVerdict.Unjudged => RolloutStatus.Inconclusive,
            TrialVerdict.Rejected { Cause: RejectionCause.Regression } => RolloutStatus.Reverted,
            TrialVerdict.Rejected { Cause: RejectionCause.Request } => RolloutStatus.Aborted,
            TrialVerdict.Rejected => RolloutStatus.Inconclusive,
            TrialVerdict.Postponed => RolloutStatus.Superseded,
        };
        return With((Stored with { IsRestored = verdict is TrialVerdict.Rejected }).Ended(status, verdict.Reason, now));
    }

    public SetDeployment ToCommand() => new() { Rollout = Stored };
}
