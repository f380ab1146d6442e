using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Kubernetes.Rollouts;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>Turns the servers' answer, which a management token has read, into a condition that the pod's namespace may read.</summary>
internal static class VersionTranslator
{
    /// <summary>Each change of a summary is a write to every held pod, so a trial's progress is told in few and long steps.</summary>
    private const int ProgressSteps = 10;
    private const int MinStepSeconds = 10;

    public static GateCondition Translate(string version, VersionAnswer answer, string ns) => answer switch
    {
        { IsUnavailable: true } => new(GateReason.ServersUnavailable, $"Version {version} stays held until the mesh's servers answer."),
        { Version: { State: VersionState.Released } found } => Released(version, found.Rollout),
        { Version: { State: VersionState.Rejected } found } => Rejected(found, ns),
        { Version: { State: VersionState.Trial, Rollout: { } rollout } } => OnTrial(version, rollout, ns),
        { Version.Rollout: { Status: RolloutStatusName.Superseded } ended } =>
            new(GateReason.Waiting, $"Version {version} waits: rollout {ended.Id} ended without a verdict.", ended.Reason),
        _ => new(GateReason.Waiting, $"Version {version} waits for its trial, which needs a pod whose containers are ready."),
    };

    private static GateCondition Released(string version, RolloutReport? rollout) => rollout?.Status switch
    {
        RolloutStatusName.Passed =>
            new(GateReason.Released, $"Version {version} was released: rollout {rollout.Id} found no regression."),
        RolloutStatusName.Promoted =>
            new(GateReason.Released, $"Version {version} was released: rollout {rollout.Id} was promoted.", rollout.Reason),
        RolloutStatusName.Inconclusive =>
            new(GateReason.NotJudged, $"Rollout {rollout.Id} was inconclusive.", rollout.Reason),
        _ => new(GateReason.Released, $"Version {version} has been released."),
    };

    private static GateCondition Rejected(GuardedVersion found, string ns)
    {
        // After a retry that was postponed, the latest rollout is not the one that rejected the version.
        var (version, rollout) = (found.Version, found.Rollout is { Status: RolloutStatusName.Superseded } ? null : found.Rollout);
        var cause = rollout?.Status switch
        {
            null => "",
            RolloutStatusName.Aborted => $": rollout {rollout.Id} was aborted on request",
            RolloutStatusName.Inconclusive => $": rollout {rollout.Id} was inconclusive",
            _ => $": rollout {rollout.Id} found a regression",
        };
        string[] details =
        [
            .. rollout is null ? [] : EvidenceOf(rollout, ns),
            "Its pods get calls only as a last resort. Roll the Deployment back, or deploy another version.",
            $"For a new trial, run: konsulctl rollout retry {found.Service} --service-version {version}",
        ];
        return new(GateReason.Rejected, $"Version {version} was rejected{cause}.", string.Join(' ', details));
    }

    /// <summary>Without a regression of the calls, the reason has the evidence: a doubt, or the health of the pods.</summary>
    private static IEnumerable<string> EvidenceOf(RolloutReport rollout, string ns) =>
        rollout.Evidence.Any(evidence => evidence.Regressed) ? RolloutTranslator.Regressions(rollout, ns) : [rollout.Reason];

    private static GateCondition OnTrial(string version, RolloutReport rollout, string ns)
    {
        var duration = (int)rollout.DurationSeconds;
        var step = Math.Max(MinStepSeconds, duration / ProgressSteps);
        var elapsed = (int)rollout.ElapsedSeconds / step * step;
        var summary = $"Version {version} is on trial: rollout {rollout.Id} has run for {elapsed} of {duration} s.";
        var worstFinding = rollout.Evidence.FirstOrDefault(evidence => RolloutTranslator.NamesOnlyOwn(evidence, ns));
        return new(GateReason.Trial, summary, $"It has observed {rollout.Calls} calls. {worstFinding?.Message}");
    }
}
