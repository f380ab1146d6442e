using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>
/// The two arms of a rollout that splits a service's calls: a canary and its stable subset, or a deployment's held instances and the
/// others. They get a random share of the same calls, so the old arm is the new one's baseline.
/// </summary>
internal abstract record TrialArms(string NewName, string OldName)
{
    /// <summary>False in a canary's last step.</summary>
    public virtual bool OldHasCalls => true;

    /// <summary>Whether the new arm has had no calls before this step.</summary>
    public virtual bool IsFirstStep => true;

    /// <returns>Null for a guarded change.</returns>
    public static TrialArms? Of(Rollout rollout) => rollout switch
    {
        { Canary: { } canary } => new Subsets(canary),
        { Deployment: { } deployment } => new HeldAndOthers(deployment),
        _ => null,
    };

    public abstract bool IsNew(CallGroup group);

    public abstract bool IsOld(CallGroup group);

    /// <summary>Whether a group of the new arm and one of the old have the same kind of calls.</summary>
    public abstract bool AreAlike(CallGroup ofNew, CallGroup ofOld);

    private sealed record Subsets(CanaryPlan Plan) : TrialArms(Plan.Canary, Plan.Stable)
    {
        public override bool OldHasCalls => Plan.Weight < 100;

        public override bool IsFirstStep => Plan.Step == 0;

        public override bool IsNew(CallGroup group) => group.Destination == Plan.Service && group.Subset == Plan.Canary;

        public override bool IsOld(CallGroup group) => group.Destination == Plan.Service && group.Subset == Plan.Stable;

        public override bool AreAlike(CallGroup ofNew, CallGroup ofOld) => ofNew.Datacenter == ofOld.Datacenter;
    }

    /// <summary>Each port, subset and source of received calls is compared by itself, because their calls differ.</summary>
    private sealed record HeldAndOthers(DeploymentPlan Plan) : TrialArms(Plan.Version, "the other instances")
    {
        public override bool IsNew(CallGroup group) => IsToService(group) && GuardedVersions.SubsetBehind(group.Subset) is not null;

        public override bool IsOld(CallGroup group) => IsToService(group) && GuardedVersions.SubsetBehind(group.Subset) is null;

        public override bool AreAlike(CallGroup ofNew, CallGroup ofOld) =>
            ofNew with { Subset = GuardedVersions.SubsetBehind(ofNew.Subset)! } == ofOld;

        private bool IsToService(CallGroup group) =>
            group.Destination is { } service && (service == Plan.Service || Plan.Services.Contains(service));
    }
}
