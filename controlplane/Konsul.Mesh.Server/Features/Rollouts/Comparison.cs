using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The calls of a group since a step began, and what they are measured against.</summary>
internal sealed record Comparison(Sample.Series Series, Baseline Baseline, ComparisonKind Kind)
{
    /// <summary>Whether the baseline is from before a canary's first step. Each step is another chance for an unrelated burst.</summary>
    public bool SpansRelease { get; init; }

    /// <summary>Whether the baseline is the old arm's calls of the same time, and not earlier ones.</summary>
    public bool IsWithOldArm { get; init; } = Kind == ComparisonKind.Subsets;

    /// <summary>Whether some of the calls go to instances that had none before, and may need to warm up.</summary>
    public bool HasColdStart { get; init; }
}

/// <summary>How a baseline relates to the calls, which decides how small a difference counts.</summary>
internal enum ComparisonKind
{
    /// <summary>The two <see cref="TrialArms"/>. Both get a random share of the same calls.</summary>
    Subsets,

    /// <summary>The same group shortly before.</summary>
    OwnPast,

    /// <summary>Calls that may be of another mix than the baseline's. Only a severe rise in failures counts.</summary>
    OtherMix,

    /// <summary>Calls that may be only probes and scrapes. Only failures count, which depend least on what is asked.</summary>
    Failures,
}
