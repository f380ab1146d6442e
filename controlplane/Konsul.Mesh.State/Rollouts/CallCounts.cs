using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>The outcomes of the requests and connections in a period.</summary>
/// <param name="Calls">Each counts when it ends, or sooner if a report finds it open for 5 s.</param>
/// <param name="Latency">Requests by latency bucket.</param>
public sealed record CallCounts(long Calls, long Errors, long Denied, long ClientErrors, ImmutableArray<long> Latency)
{
    /// <summary>Stored only once all servers have the feature <c>rollout_outcomes</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public CallOutcomes Outcomes { get; init; }

    internal CallCounts WithoutCuts() => this with { Outcomes = Outcomes with { Relayed = 0, Cut = 0 } };

    public static CallCounts Sum(IReadOnlyList<CallCounts> all)
    {
        var buckets = all.Max(c => (int?)c.Latency.Length) ?? 0;
        var latency = Enumerable.Range(0, buckets).Select(i => all.Sum(c => c.Latency.ElementAtOrDefault(i)));
        return new(all.Sum(c => c.Calls), all.Sum(c => c.Errors), all.Sum(c => c.Denied), all.Sum(c => c.ClientErrors), [.. latency])
        {
            Outcomes = all.Aggregate(default(CallOutcomes), (sum, c) => sum.Plus(c.Outcomes)),
        };
    }
}
