using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The traffic in one step of a series.</summary>
public sealed record SeriesPoint
{
    /// <summary>The step starts at this time.</summary>
    public DateTimeOffset Time { get; set; }

    /// <summary>These are the figures of the step. They are null if the server holds no data for it.</summary>
    public CallStats? Stats { get; set; }

    /// <summary>These are the rates in the observed part of the step. They are left out where `Stats` is null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public CallRates? PerSecond { get; set; }
}
