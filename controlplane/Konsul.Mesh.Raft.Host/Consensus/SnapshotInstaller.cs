using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Snapshots;
using Konsul.Mesh.Raft.Host.Storage;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Carries a snapshot received from the leader through Raft's acceptance to the state machine.</summary>
internal sealed class SnapshotInstaller(
    ConsensusLog log, ConsensusLogOptions options, RaftStorage storage, IReplicatedStateMachine machine, TimeProvider time)
{
    private StagedSnapshot? _received;
    private volatile SnapshotPreload? _preload;
    private bool _isClaimed;

    /// <summary>Starts decoding a snapshot that is being received.</summary>
    /// <returns>Null if the state machine cannot do that.</returns>
    public SnapshotPreload? BeginPreload(SnapshotReceiver receiver) =>
        machine is ISnapshotDecoder decoder ? new SnapshotPreload(decoder, receiver, options.Runner) : null;

    /// <summary>Holds a fully received snapshot until Raft accepts or rejects it.</summary>
    /// <param name="preload">That of the same transfer.</param>
    public void Received(StagedSnapshot staged, SnapshotPreload? preload = null)
    {
        _preload = preload;
        Volatile.Write(ref _isClaimed, false);
        Volatile.Write(ref _received, staged);
    }

    /// <summary>Whether a received snapshot awaits acceptance or installation. No other can be received meanwhile.</summary>
    public bool HasReceived => Volatile.Read(ref _received) is not null;

    /// <summary>Marks the snapshot as accepted by Raft, for the append loop to install. Owner loop only.</summary>
    public void Claim(Snapshot snapshot) => Volatile.Write(ref _isClaimed, _received?.Saved.Meta.Index == snapshot.Index);

    /// <summary>Drops the snapshot if Raft did not accept it. Call on the owner loop after stepping its message.</summary>
    public void ForgetUnclaimed()
    {
        if (!Volatile.Read(ref _isClaimed))
        {
            Forget();
        }
    }

    public StagedSnapshot? TakeReceived(Snapshot snapshot) =>
        Volatile.Read(ref _received) is { } staged && staged.Saved.Meta == snapshot ? staged : null;

    /// <summary>Restores a received snapshot once it is durable, before any later entry is applied. Called on the append loop.</summary>
    public void RestoreState()
    {
        var done = new TaskCompletionSource();
        var posted = log.ApplyLoop.Post(loop =>
        {
            try
            {
                using var snapshot = storage.OpenSnapshot()!;
                if (snapshot.Saved.Meta.Index > loop.Index)
                {
                    var started = time.GetTimestamp();
                    Restore(snapshot);
                    options.Metrics?.SnapshotRestored(time.GetElapsedTime(started));
                    loop.Restored(snapshot.Saved.Meta);
                    log.Post(() =>
                    {
                        log.Driver.SnapshotTaken();
                        log.Driver.SnapshotApplied(snapshot.Saved.Meta.Term);
                    });
                }

                done.SetResult();
            }
            catch (Exception e)
            {
                done.SetException(e);
            }
        });
        if (!posted)
        {
            throw log.Ended();
        }

        options.Runner.Wait(done.Task, log.Closing);
        Forget();
    }

    private void Restore(SnapshotReader snapshot)
    {
        if (_preload is { } preload && snapshot.Saved == Volatile.Read(ref _received)?.Saved)
        {
            options.Runner.Wait(preload.Restore, log.Closing);
            if (preload.Restore.GetAwaiter().GetResult() is { } restore)
            {
                restore();
                return;
            }
        }

        using var state = snapshot.OpenState();
        machine.Restore(state);
    }

    private void Forget()
    {
        _preload?.Abandon();
        _preload = null;
        Volatile.Write(ref _received, null);
    }
}
