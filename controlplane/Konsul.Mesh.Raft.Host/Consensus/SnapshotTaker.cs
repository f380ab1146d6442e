using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Storage;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Captures the state on the apply loop, which owns this type's fields, and writes it on another thread.</summary>
internal sealed class SnapshotTaker(
    ConsensusLog log, ConsensusLogOptions options, RaftStorage storage, IReplicatedStateMachine machine, TimeProvider time, ILogger logger)
{
    private readonly List<TaskCompletionSource> _snapshotWaiters = [];
    private readonly Condition _failing =
        new(logger, "snapshot", "Repair the data disk, or free space on it. Until a snapshot succeeds, the log keeps growing.");

    private int _entriesSince;
    private long _bytesSince;
    private bool _writing;
    private (ulong Index, Action Ended)? _wanted;

    public void SnapshotIfDue(int entries, long bytes)
    {
        (_entriesSince, _bytesSince) = (_entriesSince + entries, _bytesSince + bytes);
        SnapshotIfWanted(log.ApplyLoop);
        if (!_writing && options.Snapshots.IsDue(_entriesSince, _bytesSince, storage.SnapshotBytes) && !machine.DefersSnapshot)
        {
            BeginSnapshot(log.ApplyLoop);
        }
    }

    /// <summary>Takes a snapshot once the entry is applied. Any thread may call it, but only again after the callback.</summary>
    /// <param name="ended">Runs on the append loop, whether or not the snapshot succeeded.</param>
    public void SnapshotAt(ulong index, Action ended) => log.ApplyLoop.Post(loop =>
    {
        _wanted = (index, ended);
        SnapshotIfWanted(loop);
    });

    public void RequestSnapshot(ApplyLoop loop, TaskCompletionSource done)
    {
        if (loop.Index == storage.Snapshot.Index)
        {
            done.TrySetResult();
            return;
        }

        _snapshotWaiters.Add(done);
        if (!_writing)
        {
            BeginSnapshot(loop);
        }
    }

    private void SnapshotIfWanted(ApplyLoop loop)
    {
        // A new leader may have replaced the log's end by fewer entries.
        if (_wanted is not var (index, ended) || loop.Index < Math.Min(index, storage.LastIndex))
        {
            return;
        }

        _wanted = null;
        var done = new TaskCompletionSource();
        done.Task.ContinueWith(
            snapshot =>
            {
                _ = snapshot.Exception;
                log.AppendLoop.Persist(ended);
            },
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        RequestSnapshot(loop, done);
    }

    private void BeginSnapshot(ApplyLoop loop)
    {
        (_entriesSince, _bytesSince, _writing) = (0, 0, true);
        var captured = machine.Capture();
        var meta = new Snapshot(loop.Index, loop.Term, loop.Members);
        TaskCompletionSource[] waiters = [.. _snapshotWaiters];
        _snapshotWaiters.Clear();
        options.Runner.Once("konsul-raft-snapshot", () => WriteSnapshot(captured, meta, waiters));
    }

    private void WriteSnapshot(ICapturedSnapshot captured, Snapshot meta, TaskCompletionSource[] waiters)
    {
        var started = time.GetTimestamp();
        try
        {
            if (options.Rules.HasFlag(HostRules.SnapshotAfterFence))
            {
                options.Runner.Wait(log.AppendLoop.FenceAsync(), log.Closing);
            }

            using (captured)
            using (var writer = storage.BeginSnapshot(meta))
            {
                captured.WriteTo(writer.Stream);
                options.Runner.Wait(log.AppendLoop.CommitAsync(writer.Complete()), log.Closing);
            }

            options.Metrics?.SnapshotWritten(time.GetElapsedTime(started));
            _failing.Clear();
            Array.ForEach(waiters, w => w.TrySetResult());
        }
        catch (Exception e) when (e is DiskFullException or IOException)
        {
            // The log still holds everything; the next attempt comes after as many entries again.
            logger.LogError("Failed to take a snapshot: {Message}", e.Message);
            _failing.Set($"The last snapshot of the log failed: {e.Message}");
            Array.ForEach(waiters, w => w.TrySetException(e));
        }
        catch (Exception e)
        {
            var ended = log.IsClosing ? log.Ended() : new LogStoppedException($"Failed to take a snapshot: {e.Message}", e);
            Array.ForEach(waiters, w => w.TrySetException(ended));
            log.Stop(ended);
        }
        finally
        {
            log.ApplyLoop.Post(Written);
        }
    }

    private void Written(ApplyLoop loop)
    {
        _writing = false;
        if (_snapshotWaiters.Count > 0)
        {
            BeginSnapshot(loop);
        }
    }
}
