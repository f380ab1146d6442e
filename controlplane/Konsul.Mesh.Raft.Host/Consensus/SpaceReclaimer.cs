using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Storage;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// Keeps the disk's reserve filled. When the disk cannot hold it, this gives up what the server can do without, the cheapest first: the
/// previous snapshot and the entries kept for followers, and then the rest of the log, by taking a snapshot. Runs on the append loop.
/// </summary>
/// <param name="snapshotAt">Asks for a snapshot as soon as that entry is applied, and calls back on the append loop after it.</param>
/// <param name="roomChanged">Must return at once.</param>
internal sealed class SpaceReclaimer(
    RaftStorage storage, Action<ulong, Action> snapshotAt, Action<DiskRoom> roomChanged, TimeProvider time, ILogger logger)
{
    /// <summary>
    /// Any entry may be the deletion that ends the shortage, so snapshots are repeated. After one that has not ended it, the next waits
    /// this many times as long as that one took.
    /// </summary>
    private const int RestFactor = 9;

    private static readonly TimeSpan MinRest = TimeSpan.FromSeconds(1);

    private DiskRoom _room;
    private bool _isSnapshotting;
    private ulong _triedAt;
    private long _restingSince;
    private TimeSpan _rest;

    /// <summary>While true, <see cref="Review"/> must be called without writes too: space may be freed from outside.</summary>
    public bool IsShort { get; private set; }

    /// <summary>Call after each write.</summary>
    public void Review()
    {
        IsShort = !storage.TryFillReserve();
        try
        {
            if (IsShort && storage.DropRetained())
            {
                IsShort = !storage.TryFillReserve();
            }

            if (IsShort)
            {
                SnapshotIfDue();
            }
            else if (!_isSnapshotting && storage.Snapshot.Index < _triedAt)
            {
                // The last snapshot failed, which is reported as a fault until one succeeds.
                _triedAt = 0;
                Snapshot();
            }
        }
        catch (DiskFullException)
        {
            // Not even the reserve has room for a record. The append loop reports that at its next write.
        }

        _rest = IsShort ? _rest : TimeSpan.Zero;
        PublishRoom();
    }

    public void PublishRoom()
    {
        var room = storage.Room;
        if (room == _room)
        {
            return;
        }

        if (room == DiskRoom.AllWrites)
        {
            logger.LogInformation("The disk has room for all writes again");
        }
        else if (room > _room)
        {
            var kept = room == DiskRoom.Deletions ? "deletions" : "deletions and what keeps the mesh running";
            logger.LogError("The disk is full; its reserve is kept for {Kept}", kept);
        }

        _room = room;
        roomChanged(room);
    }

    private void SnapshotIfDue()
    {
        var isResting = time.GetElapsedTime(_restingSince) < _rest;
        var last = storage.LastIndex;
        if (_isSnapshotting || isResting || last == _triedAt || last == storage.Snapshot.Index)
        {
            return;
        }

        storage.CloseLargeSegment();
        _triedAt = last;
        Snapshot();
    }

    private void Snapshot()
    {
        _isSnapshotting = true;
        var started = time.GetTimestamp();
        snapshotAt(storage.LastIndex, () =>
        {
            var rest = time.GetElapsedTime(started) * RestFactor;
            (_isSnapshotting, _restingSince) = (false, time.GetTimestamp());
            _rest = TimeSpan.FromTicks(Math.Clamp(rest.Ticks, MinRest.Ticks, TimeSpan.TicksPerMinute));
        });
    }
}
