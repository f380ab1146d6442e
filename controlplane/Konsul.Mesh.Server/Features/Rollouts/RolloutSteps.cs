using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>A rollout's transitions, as pure functions of its assessment and the time.</summary>
internal static class RolloutSteps
{
    /// <summary>A canary's step is prolonged up to this factor, because a small share takes long to gather calls.</summary>
    public const int MaxProlongation = 5;

    /// <param name="watched">For how long the step's calls have been reported.</param>
    /// <returns>Null to go on watching.</returns>
    public static SetRollout? Next(Assessment assessment, ConfigView config, TimeSpan watched, DateTimeOffset now)
    {
        var (rollout, doubt) = assessment;
        if (assessment.Regression is { Metric: var metric })
        {
            var reason = metric == Assessment.Nack ? "A proxy rejected the change." : $"The affected calls regressed: {metric}.";
            return Restore(rollout, RolloutStatus.Reverted, reason, now);
        }

        if (watched < rollout.Duration * (doubt is not null && rollout.Canary is not null ? MaxProlongation : 1))
            return null;
        if (doubt is not null)
            return Inconclusive(rollout, doubt, now);
        return rollout.Canary switch
        {
            null => End(rollout, RolloutStatus.Passed, "The affected calls did not regress.", now),
            { Weight: 100 } plan => WithDefaultSubset(
                End(rollout, RolloutStatus.Promoted, $"{plan.Canary} receives all calls of the split.", now), config, now),
            var plan => Shift(rollout with { Calls = 0, Evidence = [] }, config, plan.Step + 1, now),
        };
    }

    public static SetRollout Inconclusive(Rollout rollout, string reason, DateTimeOffset now) => rollout.RevertsInconclusive
        ? Restore(rollout, RolloutStatus.Inconclusive, reason, now)
        : End(rollout, RolloutStatus.Inconclusive, reason, now);

    public static SetRollout Promote(Rollout rollout, ConfigView config, DateTimeOffset now)
    {
        var command = rollout.Canary is { } plan ? Shift(rollout, config, plan.Steps.Length - 1, now) : new() { Rollout = rollout };
        var promoted = command.Rollout.Ended(RolloutStatus.Promoted, "Promoted on request.", now);
        return WithDefaultSubset(command with { Rollout = promoted }, config, now);
    }

    public static SetRollout End(Rollout rollout, RolloutStatus status, string reason, DateTimeOffset now) =>
        new() { Rollout = rollout.Ended(status, reason, now) };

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
            Stamp = new(Reason: $"rollout {status.ToString().ToLowerInvariant()}", Rollout: rollout.Id),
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

        ServiceSplit Split(string subset, int weight) =>
            (splitter.Splits.FirstOrDefault(s => SubsetOf(s, plan.Service, config) == subset) ?? new())
            with
            { ServiceSubset = subset, Weight = weight };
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

    /// <summary>Peers, and routes that name no subset, follow the resolver's default, so a promotion moves it to the canary.</summary>
    private static SetRollout WithDefaultSubset(SetRollout promotion, ConfigView config, DateTimeOffset now)
    {
        var rollout = promotion.Rollout;
        if (rollout.Canary is not { } plan || config.Resolver(plan.Service) is not { } resolver || resolver.DefaultSubset != plan.Stable)
            return promotion;
        if (resolver.Meta.ContainsKey(KubernetesCatalog.ResourceKey))
        {
            var advice = $" Kubernetes manages the resolver: set its defaultSubset to {plan.Canary} there.";
            return promotion with { Rollout = rollout with { Reason = rollout.Reason + advice } };
        }

        // As one of the rollout's entries, the resolver is not written if it has been edited meanwhile.
        var entry = new RolloutEntry(resolver.Kind, resolver.Name, resolver.ModifyIndex, Previous: null);
        var write = ConfigEndpoints.CommandOf(resolver with { DefaultSubset = plan.Canary }, now);
        return new()
        {
            Rollout = rollout with { Entries = rollout.Entries.Add(entry) },
            Changes = new([.. promotion.Changes?.Writes ?? [], write], []),
            Stamp = rollout.Stamp with { Reason = "rollout promoted" },
        };
    }

    private static SetRollout Shift(Rollout rollout, ConfigView config, int step, DateTimeOffset now)
    {
        rollout = rollout with { Canary = rollout.Canary! with { Step = step }, StepStartedAt = now };
        var write = ConfigEndpoints.CommandOf(SplitterOf(rollout.Canary, config), now);
        return new() { Rollout = rollout, Changes = new([write], []), Stamp = StampOf(rollout) };
    }
}
