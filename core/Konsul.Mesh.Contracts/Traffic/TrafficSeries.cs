using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>Traffic over time, in steps of equal length.</summary>
public sealed record TrafficSeries
{
    /// <summary>The figures cover this period.</summary>
    public ObservedWindow Window { get; set; } = new();

    /// <summary>This repeats the parameter `subset`. A server that ignores the parameter leaves it out.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Subset { get; set; }

    /// <summary>These are the figures of the same calls as the points.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public CallStats? Total { get; set; }

    /// <summary>Each point covers this many seconds, except that the newest covers only the part that has passed.</summary>
    public long StepSeconds { get; set; }

    /// <summary>The oldest point comes first.</summary>
    public IReadOnlyList<SeriesPoint> Points { get; set; } = [];
}
