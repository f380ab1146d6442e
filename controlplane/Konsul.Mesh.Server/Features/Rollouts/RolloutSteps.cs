using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>A rollout's transitions, as pure functions of its assessment and the time.</summary>
internal static class RolloutSteps
{
    /// <summary>A canary's step is prolonged up to this factor, because a small share takes long to gather calls.</summary>
    public const int MaxProlongation = 5;

    /// <summary>How much longer than its duration a step may wait to see whether slow instances were only warming up.</summary>
    public static readonly TimeSpan MaxWaitForWarmUp = TimeSpan.FromMinutes(1);

    /// <summary>
    /// A regression ends a rollout at any time. Everything else waits until the step has been watched for its duration, which
    /// <see cref="ProlongationOf"/> may extend. A doubt that remains then makes the rollout inconclusive. Otherwise a guarded change has
    /// passed, and a canary moves to its next weight, or is promoted after the last. The supervisor lets a forecast overrule an ending
    /// that keeps the change.
    /// </summary>
    /// <param name="watched">For how long the step's calls have been reported.</param>
    /// <returns>The command that stores the transition, together with its config changes. Null to go on watching.</returns>
    public static SetRollout? Next(Assessment assessment, ConfigView config, TimeSpan watched, DateTimeOffset now)
    {
        var rollout = assessment.Rollout;
        if (assessment.Regression is { } regression)
        {
            var reason = regression.Metric == Assessment.Nack
                ? "A proxy rejected the change."
                : $"The affected calls regressed: {regression.Metric}.";
            return Restore(rollout, RolloutStatus.Reverted, reason, now);
        }

        if (!IsDue(assessment, watched, ProlongationOf(assessment)))
            return null;
        if (assessment.Doubt is { } doubt)
            return Inconclusive(rollout, doubt, now);
        if (rollout.Canary is not { } plan)
            return End(rollout, RolloutStatus.Passed, "The affected calls did not regress.", now);
        if (plan.Weight == 100)
            return Promoted(new() { Rollout = rollout }, $"{plan.Canary} receives all calls of the split.", config, now);
        return Shift(rollout with { Calls = 0, Evidence = [] }, config, plan.Step + 1, now);
    }

    /// <summary>Whether a step without a regression has been watched for long enough.</summary>
    /// <param name="prolongation">How many times its duration the step is to last.</param>
    public static bool IsDue(Assessment assessment, TimeSpan watched, int prolongation)
    {
        var duration = assessment.Rollout.Duration;
        var awaitsWarmUp = assessment.IsWarmingUp && watched < duration + MaxWaitForWarmUp;
        return watched >= duration * prolongation && !awaitsWarmUp;
    }

    public static SetRollout Inconclusive(Rollout rollout, string reason, DateTimeOffset now) => rollout.RevertsInconclusive
        ? Restore(rollout, RolloutStatus.Inconclusive, reason, now)
        : End(rollout, RolloutStatus.Inconclusive, reason, now);

    public static SetRollout Promote(Rollout rollout, ConfigView config, DateTimeOffset now)
    {
        var command = rollout.Canary is { } plan ? Shift(rollout, config, plan.Steps.Length - 1, now) : new() { Rollout = rollout };
        return Promoted(command, "Promoted on request.", config, now);
    }

    public static SetRollout End(Rollout rollout, RolloutStatus status, string reason, DateTimeOffset now) =>
        new() { Rollout = rollout.Ended(status, reason, now) };

    /// <summary>
    /// Ends a rollout and writes back what its entries were. A kept entry stays: it denies calls on purpose, and a revert must not allow
    /// them again.
    /// </summary>
    public static SetRollout Restore(Rollout rollout, RolloutStatus status, string reason, DateTimeOffset now)
    {
        if (rollout.Entries.All(entry => entry.IsKept))
        {
            reason += " Nothing was restored, because that would undo predicted denials.";
            return End(rollout, status == RolloutStatus.Reverted ? RolloutStatus.Failed : status, reason, now);
        }

        return End(rollout with { IsRestored = true }, status, reason, now) with
        {
            Changes = Undo([.. rollout.Entries.Where(entry => !entry.IsKept)], now),
            Stamp = new(Reason: UndoReason.Of(status), Rollout: rollout.Id),
        };
    }

    public static ChangeSet Undo(IReadOnlyList<RolloutEntry> entries, DateTimeOffset now) => new(
        [.. entries.Select(e => e.Previous).OfType<ConfigEntry>().Select(previous => ConfigEndpoints.CommandOf(previous, now))],
        [.. entries.Where(e => e.Previous is null).Select(e => new DeleteConfigEntry { Kind = e.Kind, Name = e.Name })]);

    /// <summary>Keeps the splitter's metadata and each subset's header edits.</summary>
    public static ServiceSplitter SplitterOf(CanaryPlan plan, ConfigView config)
    {
        var splitter = config.Splitter(plan.Service) ?? new() { Name = plan.Service };
        ServiceSplit[] splits = [Split(plan.Stable, 100 - plan.Weight), Split(plan.Canary, plan.Weight)];
        return splitter with { Splits = [.. splits.Where(split => split.Weight > 0)] };

        ServiceSplit Split(string subset, int weight)
        {
            var existing = splitter.Splits.FirstOrDefault(split => SubsetOf(split, plan.Service, config) == subset) ?? new();
            return existing with { ServiceSubset = subset, Weight = weight };
        }
    }

    /// <returns>Null for a split that leads to another service.</returns>
    public static string? SubsetOf(ServiceSplit split, string service, ConfigView config) => split switch
    {
        { Service: not "" } when split.Service != service => null,
        { ServiceSubset: "" } => config.Resolver(service)?.DefaultSubset,
        _ => split.ServiceSubset,
    };

    public static RevisionStamp StampOf(Rollout rollout) =>
        rollout.Stamp with { Reason = rollout.Canary is { } plan ? $"canary at {plan.Weight}%" : "guarded change" };

    /// <summary>A canary waits for any doubt to clear. A guarded change waits only for a missing datacenter, and once.</summary>
    private static int ProlongationOf(Assessment assessment) => assessment switch
    {
        { Doubt: not null, Rollout.Canary: not null } => MaxProlongation,
        { IsPartial: true } => 2,
        _ => 1,
    };

    private static SetRollout Promoted(SetRollout command, string reason, ConfigView config, DateTimeOffset now)
    {
        if (command.Rollout.Canary is { } plan && ResolverOnStable(plan, config) is { } resolver && IsManaged(resolver))
            reason += $" Kubernetes manages the resolver: set its defaultSubset to {plan.Canary} there.";

        // An earlier release has left the default subset alone if it began the last step.
        command = WithDefaultSubset(command, config, now);
        return command with { Rollout = command.Rollout.Ended(RolloutStatus.Promoted, reason, now) };
    }

    private static SetRollout Shift(Rollout rollout, ConfigView config, int step, DateTimeOffset now)
    {
        var plan = rollout.Canary! with { Step = step };
        rollout = rollout with { Canary = plan, StepStartedAt = now };
        var write = ConfigEndpoints.CommandOf(SplitterOf(plan, config), now);
        var command = new SetRollout { Rollout = rollout, Changes = new([write], []), Stamp = StampOf(rollout) };
        return plan.Weight == 100 ? WithDefaultSubset(command, config, now) : command;
    }

    /// <summary>
    /// Peers follow the resolver's default subset instead of the split. The last step moves it to the canary, so that their calls are
    /// judged too. The resolver becomes one of the rollout's entries, which a regression restores and an edit protects.
    /// </summary>
    private static SetRollout WithDefaultSubset(SetRollout command, ConfigView config, DateTimeOffset now)
    {
        var rollout = command.Rollout;
        if (rollout.Canary is not { } plan || ResolverOnStable(plan, config) is not { } resolver)
            return command;
        var isAlreadyAnEntry = rollout.Entries.Any(entry => entry.Kind == resolver.Kind);
        if (isAlreadyAnEntry || IsManaged(resolver))
            return command;

        var write = ConfigEndpoints.CommandOf(resolver with { DefaultSubset = plan.Canary }, now);
        return new()
        {
            Rollout = rollout with { Entries = rollout.Entries.Add(new(resolver.Kind, resolver.Name, resolver.ModifyIndex, resolver)) },
            Changes = new([.. command.Changes?.Writes ?? [], write], []),
            Stamp = StampOf(rollout),
        };
    }

    private static ServiceResolver? ResolverOnStable(CanaryPlan plan, ConfigView config) =>
        config.Resolver(plan.Service) is { } resolver && resolver.DefaultSubset == plan.Stable ? resolver : null;

    private static bool IsManaged(ServiceResolver resolver) => resolver.Meta.ContainsKey(KubernetesCatalog.ResourceKey);
}
