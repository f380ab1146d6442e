using System.Buffers;
using Konsul.Mesh.Raft.Host.Snapshots;

namespace Konsul.Mesh.Raft.Host.Storage;

/// <summary>
/// Snapshots use a crash-safe order: sync the file, rename it, record it as the log's base, swap the state machine (done by the host, for a
/// received snapshot), then delete obsolete files.
/// </summary>
public sealed partial class RaftStorage
{
    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

    private int _writing;
    private int _receiving;

    /// <summary>Starts a snapshot of the state machine; it is written on any thread while appends go on. One at a time.</summary>
    /// <param name="meta">As of an entry that is committed and applied.</param>
    /// <exception cref="InvalidOperationException">The entry is not committed, or is of another term; or another snapshot is being written.</exception>
    /// <exception cref="DiskFullException">No space; try another time.</exception>
    /// <exception cref="LogStoppedException">The disk failed, now or earlier.</exception>
    public SnapshotWriter BeginSnapshot(Snapshot meta)
    {
        ThrowIfStopped();
        if (meta.IsEmpty || meta.Index > HardState.Commit || (TryGetTerm(meta.Index, out var term) == LogRead.Ok && term != meta.Term))
        {
            throw new InvalidOperationException(
                $"Cannot take a snapshot at {meta.Term}/{meta.Index}: the entry is not committed ({HardState}).");
        }

        Claim(ref _writing, "A snapshot is already being written.");
        return GuardedClaim(() => new SnapshotWriter(_watched, meta, () => Volatile.Write(ref _writing, 0)), ref _writing);
    }

    /// <summary>Starts or resumes receiving a snapshot. One at a time: dispose the previous receiver first.</summary>
    /// <exception cref="SnapshotRefusedException">Of another cluster, too large, malformed, or no newer than what is here.</exception>
    /// <exception cref="InvalidOperationException">Another one is being received.</exception>
    /// <exception cref="DiskFullException">No space; try another time.</exception>
    /// <exception cref="LogStoppedException">The disk failed, now or earlier.</exception>
    public SnapshotReceiver BeginReceive(SnapshotOffer offer)
    {
        ThrowIfStopped();
        var (meta, length, hash) = offer.Snapshot;
        if (offer.ClusterId != Identity.ClusterId)
        {
            throw Refuse(SnapshotRefusal.OtherCluster,
                $"The snapshot belongs to cluster \"{offer.ClusterId}\", not \"{Identity.ClusterId}\".");
        }

        if (meta.IsEmpty || meta.Index > long.MaxValue || meta.Term == 0 || length < 4 || hash.Length != 64 || hash.AsSpan().ContainsAnyExcept(HexDigits))
        {
            throw Refuse(
                SnapshotRefusal.Malformed,
                    $"Invalid snapshot metadata: index {meta.Index}, term {meta.Term}, {length} bytes, hash of {hash.Length} digits.");
        }

        if (length > _options.MaxSnapshotBytes)
        {
            throw Refuse(SnapshotRefusal.TooLarge, $"The snapshot is too large: {length} bytes, the limit is {_options.MaxSnapshotBytes}.");
        }

        if (meta.Index <= Snapshot.Index)
        {
            throw Refuse(SnapshotRefusal.Stale, $"The snapshot at index {meta.Index} is not newer than the local one at {Snapshot.Index}.");
        }

        Claim(ref _receiving, "A snapshot is already being received.");
        return GuardedClaim(() => SnapshotReceiver.Open(_watched, offer.Snapshot, () => Volatile.Write(ref _receiving, 0)), ref _receiving);
    }

    /// <summary>
    /// Makes a snapshot the log's base. If the log contains its entry, later entries and a trailing window are kept; otherwise the log is
    /// dropped. The writer thread calls this, swaps the state machine for a received snapshot, then calls <see cref="DropObsolete"/>.
    /// </summary>
    /// <param name="staged">From a writer or a receiver of this storage.</param>
    /// <param name="hardState">Becomes durable with it; its commit index is raised to the snapshot's. Null when it has not changed.</param>
    /// <returns>False if the snapshot is stale, in which case its file is deleted.</returns>
    /// <exception cref="InvalidOperationException">The hard state is inconsistent with the snapshot. Nothing changed.</exception>
    /// <exception cref="DiskFullException">Nothing has changed; the same can be tried again.</exception>
    /// <exception cref="LogStoppedException">The disk failed, now or earlier.</exception>
    public bool CommitSnapshot(StagedSnapshot staged, HardState? hardState = null)
    {
        ThrowIfStopped();
        var meta = staged.Saved.Meta;
        if (meta.Index <= Snapshot.Index)
        {
            Guarded(() => Delete(staged.Path));
            return false;
        }

        var (current, durable) = _hardState;
        var next = hardState ?? current;
        next = next with { Commit = Math.Max(Math.Max(next.Commit, current.Commit), meta.Index) };
        var reset = TryGetTerm(meta.Index, out var held) != LogRead.Ok || held != meta.Term;
        if (reset && meta.Index <= current.Commit)
        {
            throw Broken($"the snapshot at {meta.Term}/{meta.Index} conflicts with a committed entry of term {held}");
        }

        if (meta.Term > next.Term)
        {
            throw Broken($"{next} is inconsistent with a snapshot of term {meta.Term}");
        }

        Check([], current with { Commit = 0 }, next with { Commit = 0 });
        WriteCatchUp(durable, next);
        var based = BaseAt(staged.Saved, reset);
        Guarded(() =>
        {
            if (!staged.Published)
            {
                SnapshotFile.Publish(_directory, staged);
                staged.Published = true;
            }

            return _log.Append([], [based.ToRecord(reset), HardStateRecord.Of(next)]);
        });
        Volatile.Write(ref _hardState, new StateHolder(next, next));
        if (reset)
        {
            _entries.Reset(meta.Index, meta.Term);
        }
        else
        {
            _entries.DropThrough(based.Boundary, based.BoundaryTerm);
        }

        Volatile.Write(ref _base, based);
        _bytesSinceSnapshot = _entries.BytesAfter(meta.Index);
        _budget?.OnNoSnapshotInProgress();
        PublishStatus();
        return true;
    }

    /// <summary>Deletes segments and snapshots that are not needed any more. The two newest snapshots stay. The writer's thread calls it.</summary>
    /// <exception cref="LogStoppedException">The disk failed, now or earlier.</exception>
    public void DropObsolete()
    {
        ThrowIfStopped();
        var based = _base;
        Guarded(() =>
        {
            _readers.DropBefore(based.FirstSegment);
            StorageRecovery.DeleteObsolete(_directory, _log, based, andNewer: false);
            return true;
        });
        PublishStatus();
    }

    /// <summary>Deletes a snapshot that will not be committed, and would hold its space until the next start.</summary>
    internal void Discard(StagedSnapshot staged)
    {
        var index = staged.Saved.Meta.Index;
        if (index > Snapshot.Index)
        {
            Guarded(() => Delete(staged.Published ? _directory.FileOf(SnapshotFile.NameOf(index)) : staged.Path));
        }
    }

    /// <summary>Sets aside the space for the next snapshot and a margin. The writer's thread calls it.</summary>
    /// <returns>False if the disk has less.</returns>
    internal bool TryFillReserve()
    {
        ThrowIfStopped();
        if (Volatile.Read(ref _writing) == 0)
        {
            _budget!.OnNoSnapshotInProgress();
        }

        return Guarded(() =>
        {
            _budget!.Refill(SnapshotBytes + _bytesSinceSnapshot);
            return !_budget.IsShort;
        });
    }

    /// <summary>
    /// Deletes the previous snapshot and the entries before the current one, which only spare a follower a snapshot and this server the
    /// loss of a damaged one. The writer's thread calls it.
    /// </summary>
    /// <returns>False if there was nothing to delete.</returns>
    /// <exception cref="DiskFullException">Nothing has changed.</exception>
    internal bool DropRetained()
    {
        var meta = Snapshot;
        var firstSegment = _entries.SegmentOf(meta.Index + 1) ?? _log.Segments[^1].Sequence;
        if (_base.Previous.Meta.Index == 0 && firstSegment <= _base.FirstSegment)
        {
            return false;
        }

        var based = new LogBase(_base.Current, SavedSnapshot.None, firstSegment, meta.Index, meta.Term);
        var state = HardState;
        Guarded(() => _log.Append([], [based.ToRecord(reset: false), HardStateRecord.Of(state)]));
        Volatile.Write(ref _hardState, new StateHolder(state, state));
        _entries.DropThrough(based.Boundary, based.BoundaryTerm);
        Volatile.Write(ref _base, based);
        DropObsolete();
        return true;
    }

    /// <summary>Goes on in a small segment, so that the next snapshot lets the large one be deleted. Writer thread only.</summary>
    /// <exception cref="DiskFullException">Nothing has changed.</exception>
    internal void CloseLargeSegment() => Guarded(() =>
    {
        _log.RollToSmallest();
        return true;
    });

    /// <summary>The newest snapshot, to restore from or to send.</summary>
    /// <returns>Null when there is none.</returns>
    /// <exception cref="LogDamagedException">The snapshot file is corrupt.</exception>
    /// <exception cref="IOException">The disk fails.</exception>
    public SnapshotReader? OpenSnapshot()
    {
        while (true)
        {
            var index = Snapshot.Index;
            try
            {
                return index == 0 ? null : SnapshotReader.Open(_directory, index);
            }
            catch (FileNotFoundException) when (Snapshot.Index != index)
            {
                // A newer snapshot replaced it concurrently; retry.
            }
        }
    }

    private LogBase BaseAt(SavedSnapshot saved, bool reset)
    {
        var meta = saved.Meta;
        var newest = _log.Segments[^1].Sequence;
        if (reset)
        {
            return new LogBase(saved, _base.Current, newest, meta.Index, meta.Term);
        }

        var keepFrom = Math.Max(FirstIndex, _entries.WindowStart(meta.Index, _options.TrailingEntries, _options.TrailingBytes));
        TryGetTerm(keepFrom - 1, out var boundaryTerm);
        return new LogBase(saved, _base.Current, _entries.SegmentOf(keepFrom) ?? newest, keepFrom - 1, boundaryTerm);
    }

    private bool Delete(string path)
    {
        _directory.Files.Delete(path);
        return true;
    }

    private static void Claim(ref int flag, string refusal)
    {
        if (Interlocked.Exchange(ref flag, 1) != 0)
        {
            throw new InvalidOperationException(refusal);
        }
    }

    private T GuardedClaim<T>(Func<T> open, ref int flag)
    {
        try
        {
            return Guarded(open);
        }
        catch
        {
            Volatile.Write(ref flag, 0);
            throw;
        }
    }

    private static SnapshotRefusedException Refuse(SnapshotRefusal refusal, string message) => new(refusal, 0, message);
}
