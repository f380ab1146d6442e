using System.Collections.Immutable;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Catalog;

/// <summary>Stores check results, skipping deregistered checks. Fails as not found only if none of them exists.</summary>
public sealed record UpdateChecks : Command
{
    public required ImmutableArray<CheckUpdate> Updates { get; init; }

    /// <summary>The statuses and causes alone, which take next to no room.</summary>
    public UpdateChecks WithoutOutputs() => new() { Updates = [.. Updates.Select(update => update with { Output = "" })] };

    public override WritePriority Priority() => WritePriority.Essential;

    public override Command? WithoutTrialEvidence() => Updates.Any(update => update.Cause is not null)
        ? this with { Updates = [.. Updates.Select(update => update with { Cause = null })] }
        : null;
}
