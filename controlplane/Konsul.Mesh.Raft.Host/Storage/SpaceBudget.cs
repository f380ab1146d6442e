using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Files;

namespace Konsul.Mesh.Raft.Host.Storage;

/// <summary>
/// Sizes the disk's reserve, and says which writes it has room for. A deletion frees no space by itself: it is appended to the log, and the
/// space returns once a new snapshot lies beside the old one. So the reserve holds the next snapshot plus a margin for the log:
/// <code>
/// margin left   the whole      3/4             1/4              none
///               | all writes   | essential     | deletions      | the next snapshot |
/// </code>
/// The writer's thread calls it, except for <see cref="TryReleaseForSnapshot"/>.
/// </summary>
internal sealed class SpaceBudget(DiskReserve reserve, long margin)
{
    /// <summary>The margin in units of the reserve. A unit is also the size of a segment on a full disk.</summary>
    public const int UnitsPerMargin = 32;

    /// <summary>What the snapshot that is being written has taken. It still counts, since that is what it was set aside for.</summary>
    private long _takenBySnapshot;
    private long _nextSnapshot;

    /// <summary>Whether the disk cannot hold the whole reserve.</summary>
    public bool IsShort => MarginLeft < margin;

    public DiskRoom Room => MarginLeft >= margin * 3 / 4 ? DiskRoom.AllWrites
        : MarginLeft >= margin / 4 ? DiskRoom.EssentialWrites
        : DiskRoom.Deletions;

    private long MarginLeft => reserve.Bytes + Volatile.Read(ref _takenBySnapshot) - _nextSnapshot;

    /// <summary>Resizes the reserve, with some slack so that it is not resized for every batch.</summary>
    /// <param name="nextSnapshot">The bytes that a snapshot would take now.</param>
    public void Refill(long nextSnapshot)
    {
        _nextSnapshot = nextSnapshot;
        var slack = margin / 8;
        var surplus = MarginLeft - margin;
        var wanted = reserve.Bytes - surplus + slack;
        if (surplus < 0)
        {
            reserve.GrowTo(wanted);
        }
        else if (surplus > 2 * slack)
        {
            reserve.ShrinkTo(Math.Max(wanted, margin));
        }
    }

    /// <summary>A snapshot that turns out too large must fail before the log has no room for the deletions that would shrink it.</summary>
    public bool TryReleaseForSnapshot(long bytes)
    {
        var before = reserve.Bytes + Volatile.Read(ref _takenBySnapshot);
        var released = reserve.Release(bytes, keep: Math.Min(2 * reserve.Unit, before / 2));
        Interlocked.Add(ref _takenBySnapshot, released);
        return released > 0;
    }

    public void OnNoSnapshotInProgress() => Volatile.Write(ref _takenBySnapshot, 0);
}
