using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>A change that the servers watch, with all that any leader needs to decide on it and undo it.</summary>
public sealed record Rollout
{
    public required string Id { get; init; }

    public required RevisionStamp Stamp { get; init; }

    public required ImmutableArray<RolloutEntry> Entries { get; init; }

    /// <summary>Null unless it is a canary.</summary>
    public CanaryPlan? Canary { get; init; }

    /// <summary>Null unless it is a guarded deployment, which has no entries.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DeploymentPlan? Deployment { get; init; }

    /// <summary>Of each step.</summary>
    public TimeSpan Duration { get; init; }

    public bool RevertsInconclusive { get; init; }

    public ImmutableArray<CallScope> Scopes { get; init; } = [];

    public ImmutableArray<PredictedDenial> PredictedDenials { get; init; } = [];

    /// <summary>Dropped when it ends.</summary>
    public ImmutableArray<Baseline> Baselines { get; init; } = [];

    /// <summary>The services whose proxies were already rejecting their configuration. Dropped when it ends.</summary>
    public ImmutableArray<string> KnownNacks { get; init; } = [];

    public RolloutStatus Status { get; init; }

    /// <summary>Names no service but those of the entries.</summary>
    public string Reason { get; init; } = "";

    public bool IsRestored { get; init; }

    /// <summary>Those observed in the step.</summary>
    public long Calls { get; init; }

    public ImmutableArray<Evidence> Evidence { get; init; } = [];

    /// <summary>What the evidence may lack.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    public DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset StepStartedAt { get; init; }

    public DateTimeOffset? EndedAt { get; init; }

    public ulong ModifyIndex { get; init; }

    public bool IsRunning => Status == RolloutStatus.Running;

    /// <summary>The namespace whose limits it counts toward.</summary>
    public string Tenant => QualifiedName.NamespaceOf(Deployment?.Service ?? Entries[0].Name);

    /// <summary>The first of the written entries that this rollout could still restore, and so undo the write; null if none.</summary>
    public RolloutEntry? FindRestorable(IReadOnlyCollection<(string Kind, string Name)> written, ConfigView config) =>
        IsRunning ? Entries.FirstOrDefault(entry => written.Contains((entry.Kind, entry.Name)) && !entry.IsEdited(config)) : null;

    /// <summary>Ends it for a write that left the entry as it was. The reason is replicated state, so its text must stay.</summary>
    public Rollout SupersededBy(RolloutEntry written, DateTimeOffset now) =>
        Ended(RolloutStatus.Superseded, $"{written} was written again, so nothing was restored.", now);

    /// <inheritdoc cref="Commands.Command.WithoutTrialEvidence"/>
    internal Rollout WithoutTrialEvidence() => this with
    {
        Deployment = Deployment is null ? null : Deployment with { IsRetry = false, WidenedPercent = 0 },
        Baselines = [.. Baselines.Select(past => past with { Total = past.Total.WithoutCuts(), Last = past.Last.WithoutCuts() })],
    };

    /// <summary>Drops what only a running rollout needs.</summary>
    public Rollout Ended(RolloutStatus status, string reason, DateTimeOffset now) => this with
    {
        Status = status,
        Reason = reason,
        EndedAt = now,
        Entries = [.. Entries.Select(entry => entry with { Previous = null })],
        Baselines = [],
        KnownNacks = [],
    };
}
