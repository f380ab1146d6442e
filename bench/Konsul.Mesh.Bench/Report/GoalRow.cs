namespace Konsul.Mesh.Bench.Report;

/// <summary>A row of the goal table.</summary>
/// <param name="Value">One value per round. Without a unit, it is the ratio to HAProxy in the same round.</param>
/// <param name="Goal">The limit for the median, or null for a row that only informs.</param>
/// <param name="IsMinimum">Whether the goal is a lower limit instead of an upper limit.</param>
internal sealed record GoalRow(string Name, Spread Value, double? Goal, bool IsMinimum = false, string Unit = "")
{
    public bool? IsMet => Goal is { } goal ? (IsMinimum ? Value.Median >= goal : Value.Median <= goal) : null;
}
