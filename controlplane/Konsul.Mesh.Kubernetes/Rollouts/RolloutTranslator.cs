using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Kubernetes.Rollouts;

/// <summary>Turns a rollout, which the controller reads with a management token, into a condition that a tenant may read.</summary>
internal static class RolloutTranslator
{
    private const int MaxEvidence = 3;
    private const int MaxEntries = 8;

    /// <summary>Each change of the message is a write to the API server.</summary>
    private const int ProgressStepSeconds = 10;

    /// <param name="tenant">The only namespace whose services may be named; null for all.</param>
    /// <param name="datacenter">The controller's own.</param>
    /// <param name="isSet">Whether the rollout writes several resources.</param>
    public static GuardCondition Translate(RolloutReport rollout, string? tenant, string datacenter, bool isSet = false)
    {
        var elapsed = (int)rollout.ElapsedSeconds / ProgressStepSeconds * ProgressStepSeconds;
        var (reason, summary) = rollout.Status switch
        {
            RolloutStatusName.Running => (GuardReason.Progressing, $"has run for {elapsed} of {rollout.DurationSeconds} s"),
            RolloutStatusName.Passed => (GuardReason.Passed, "found no regression"),
            RolloutStatusName.Promoted => (GuardReason.Promoted, "was promoted on request"),
            RolloutStatusName.Unchanged => (GuardReason.Unchanged, "had nothing to write"),
            RolloutStatusName.Inconclusive => (GuardReason.Inconclusive, "could not judge the change, which stays in force"),
            RolloutStatusName.Reverted => (GuardReason.Reverted, "was reverted"),
            RolloutStatusName.Aborted => (GuardReason.Aborted, "was aborted on request"),
            RolloutStatusName.Superseded => (GuardReason.Superseded, "was ended by a change from outside this cluster"),
            _ => (GuardReason.RevertFailed, "found a regression, but could not restore the previous revisions"),
        };
        var condition = new GuardCondition(reason, $"Rollout {rollout.Id} {summary}.");
        if (reason is GuardReason.Progressing or GuardReason.Unchanged)
            return condition;

        // The rollout's Notes and Reason may name any service, except that an inconclusive one names only its own entries.
        List<string> sentences = [condition.Message];
        if (reason == GuardReason.Inconclusive || (reason == GuardReason.RevertFailed && tenant is null))
            sentences.Add(rollout.Reason);
        sentences.AddRange(Regressions(rollout, tenant, datacenter));
        if (condition.IsRejected && rollout.Entries.Any(entry => entry.Kept))
            sentences.Add("An entry that denies calls as predicted stays in force.");
        if (condition.IsRejected && isSet)
            sentences.Add($"It wrote {EntriesOf(rollout)}.");
        if (condition.IsRejected)
            sentences.Add(Outlook(isSet));
        return condition with { Message = string.Join(' ', sentences) };
    }

    /// <summary>The worst regressions, in sentences that the tenant may read.</summary>
    /// <param name="datacenter">The controller's own; null if all the calls were reported there.</param>
    public static IEnumerable<string> Regressions(RolloutReport rollout, string? tenant, string? datacenter = null) =>
        rollout.Evidence.Where(evidence => evidence.Regressed)
            .Select(evidence => Describe(evidence, tenant, datacenter ?? evidence.Datacenter)).Distinct().Take(MaxEvidence);

    /// <summary>Whether a finding names no service of another namespace.</summary>
    public static bool NamesOnlyOwn(RolloutEvidence evidence, string tenant)
    {
        var ownsSource = IsOwn(evidence.Source, tenant);
        var namesNoCaller = evidence.Source is "*" or "";
        return IsOwn(evidence.Destination, tenant) ? ownsSource || namesNoCaller : ownsSource && evidence.Destination == "*";
    }

    /// <summary>What becomes of a rejected generation.</summary>
    public static string Outlook(bool isSet) => isSet
        ? "Its resources will be applied again when one of them changes."
        : "This generation will not be applied again.";

    /// <summary>The entry at fault may be that of a resource which the pipeline no longer lists.</summary>
    private static string EntriesOf(RolloutReport rollout)
    {
        var listed = string.Join(", ", rollout.Entries.Take(MaxEntries).Select(entry => $"{entry.Kind} {entry.Name}"));
        var others = rollout.Entries.Count - MaxEntries;
        return others > 0 ? $"{listed} and {others} more" : listed;
    }

    /// <summary>The server's sentence if it names no other namespace's service, or else one that says less.</summary>
    private static string Describe(RolloutEvidence evidence, string? tenant, string datacenter)
    {
        if (tenant is null || NamesOnlyOwn(evidence, tenant))
            return evidence.Message.TrimEnd('.') + ".";

        // The figures of calls to its services are the tenant's. A NACK quotes the configuration of the caller's proxy.
        return IsOwn(evidence.Destination, tenant) && evidence.Metric != RolloutEvidence.NackMetric
            ? WithoutCaller(evidence, datacenter)
            : $"A regression ({evidence.Metric}) may involve other namespaces.";
    }

    private static bool IsOwn(string service, string tenant) =>
        service is not ("*" or "") && !PeeredName.IsPeered(service) && QualifiedName.NamespaceOf(service) == tenant;

    private static string WithoutCaller(RolloutEvidence evidence, string datacenter)
    {
        var calls = $"from another namespace to {evidence.Destination}";
        if (evidence.Subset.Length > 0)
            calls += $" subset {evidence.Subset}";
        if (evidence.Datacenter != datacenter)
            calls += $" reported in {evidence.Datacenter}";
        if (evidence.Route.Length > 0)
            calls += $" on {evidence.Route}";

        // A rollout that 0.2.0 stored has the figures only in its sentence.
        return evidence.Figures.Length > 0
            ? $"Of the calls {calls}, {evidence.Figures}."
            : $"The calls {calls} regressed ({evidence.Metric}).";
    }
}
