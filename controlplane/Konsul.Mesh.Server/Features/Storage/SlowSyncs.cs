namespace Konsul.Mesh.Server.Features.Storage;

/// <summary>Notices a disk that completes its writes, but takes seconds for each. One thread records, and any may read.</summary>
internal sealed class SlowSyncs(TimeProvider time)
{
    /// <summary>A healthy disk has an occasional slow sync too.</summary>
    private const int MinInARow = 3;

    private static readonly TimeSpan Threshold = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Validity = TimeSpan.FromMinutes(1);

    private volatile Streak? _streak;

    /// <summary>The duration of the last sync, if the recent ones were all slow; otherwise zero.</summary>
    public TimeSpan Duration =>
        _streak is { Count: >= MinInARow } streak && time.GetElapsedTime(streak.EndedAt) < Validity ? streak.Last : TimeSpan.Zero;

    public void Record(TimeSpan took) =>
        _streak = took < Threshold ? null : new Streak((_streak?.Count ?? 0) + 1, took, time.GetTimestamp());

    private sealed record Streak(int Count, TimeSpan Last, long EndedAt);
}
