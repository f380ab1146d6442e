namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The period that a result covers, and what may be missing from it.</summary>
public sealed record ObservedWindow
{
    /// <summary>The period starts at this time.</summary>
    public DateTimeOffset From { get; set; }

    /// <summary>The period ends at this time.</summary>
    public DateTimeOffset To { get; set; }

    /// <summary>This is the length of the period in seconds.</summary>
    public double Seconds { get; set; }

    /// <summary>
    /// Calls may be missing for these reasons. Of more than eleven gaps of a kind, ten are listed and one more counts the rest.
    /// </summary>
    public IReadOnlyList<ObservationGap> Gaps { get; set; } = [];
}
