using System.ComponentModel.DataAnnotations;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The calls to one service by route, status or instance.</summary>
public sealed record TrafficBreakdown
{
    /// <summary>The figures cover this period.</summary>
    public ObservedWindow Window { get; set; } = new();

    /// <summary>This repeats the parameter `by`.</summary>
    [AllowedValues("route", "status", "instance")]
    public string By { get; set; } = "";

    /// <summary>The rows with the most errors come first.</summary>
    public IReadOnlyList<BreakdownEntry> Rows { get; set; } = [];
}
