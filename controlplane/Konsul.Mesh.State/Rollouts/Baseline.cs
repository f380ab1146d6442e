using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>What a group's calls are compared with. It is stored, because a restart of all servers loses the traffic.</summary>
/// <param name="Total">Without a burst of failures, if the period is long enough to tell one.</param>
/// <param name="Last">The better of the last two report intervals.</param>
/// <param name="Dispersion">For each metric, how much more it varied between intervals than chance explains; at least 1.</param>
/// <param name="Seconds">The length of the period.</param>
public sealed record Baseline(CallGroup Group, CallCounts Total, CallCounts Last, ImmutableArray<double> Dispersion, double Seconds)
{
    /// <summary>Whether the calls came without a pause. Stored only once all servers have the feature <c>rollout_outcomes</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSteady { get; init; }

    /// <summary>The calls that a period of this length would have at the same rate.</summary>
    public double CallsIn(double seconds) => Total.Calls / Seconds * seconds;
}
