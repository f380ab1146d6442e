using Grpc.Core;
using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Configuration;
using Konsul.Mesh.Etcd.Leadership;
using Konsul.Mesh.Etcd.Snapshots;
using Konsul.Mesh.Log;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>
/// Takes and restores this server's snapshots. The leader also stores its newest in etcd and removes the entries that no server needs.
/// The state belongs to the owner loop.
/// </summary>
internal sealed class Snapshotter(
    WorkQueue loop, EtcdLogOptions options, BatchStore store, Replica replica, LeaseSession session, LocalSnapshots local,
    SnapshotExchange exchange, LogCleaner cleaner, Func<bool> isDiskFull, Action publishStatus, ILogger logger)
{
    private const int FetchTries = 5;

    private readonly Condition _failing =
        new(logger, "snapshot", "Check the data disk and etcd. Until a snapshot succeeds, the log keeps growing.");
    private readonly List<TaskCompletionSource> _snapshotRequests = [];
    private readonly List<TaskCompletionSource> _snapshotWaiters = [];
    private LocalSnapshot? _snapshot;
    private Task? _snapshotting;
    private int _entriesSinceSnapshot;
    private long _bytesSinceSnapshot;

    public LocalSnapshot? Newest => _snapshot;

    public long BytesSinceSnapshot => _bytesSinceSnapshot;

    public Task Writing => _snapshotting ?? Task.CompletedTask;

    public void Request(TaskCompletionSource done) => _snapshotRequests.Add(done);

    public void OnApplied(int entries, int bytes)
    {
        _entriesSinceSnapshot += entries;
        _bytesSinceSnapshot += bytes;
    }

    public void FailAll(LogStoppedException failure) =>
        _snapshotRequests.Concat(_snapshotWaiters).ToList().ForEach(w => w.TrySetException(failure));

    public void RestoreLocal()
    {
        while (local.Newest() is var (path, index))
        {
            try
            {
                Restore(LocalSnapshots.Check(path, index));
                return;
            }
            catch (InvalidDataException e)
            {
                logger.LogWarning("Discarding {File} and reading the log from etcd instead: {Reason}", path, e.Message);
                File.Delete(path);
            }
        }
    }

    public void Restore(LocalSnapshot snapshot)
    {
        using (var body = snapshot.Open())
        {
            replica.Restore(body);
        }

        _snapshot = snapshot;
        (_entriesSinceSnapshot, _bytesSinceSnapshot) = (0, 0);
        session.Register(snapshot.Index);
    }

    public async Task<LocalSnapshot> FetchSnapshotAsync(ulong applied, ulong oldest, CancellationToken stop)
    {
        for (var i = 1; ; i++)
        {
            if (await exchange.FindAsync(stop) is not var (stored, revision) || stored.Index <= applied || stored.Index + 1 < oldest)
            {
                throw new LogStoppedException(
                    $"Entries {applied + 1} to {oldest - 1} were removed from etcd and no snapshot in etcd covers them (it may exceed "
                    + $"the size limit). Stop this server, copy snap-*.snap from the same directory of a healthy server into "
                    + $"{local.Folder}, and restart.");
            }

            try
            {
                return await local.WriteAsync(stored.Index, file => exchange.FetchAsync(stored, revision, file, stop));
            }
            catch (InvalidDataException e) when (i < FetchTries)
            {
                logger.LogWarning("Cannot use the snapshot at entry {Index} in etcd, retrying: {Reason}", stored.Index, e.Message);
            }
        }
    }

    /// <summary>
    /// At its NOSPACE alarm etcd still deletes and compacts, but stores no new snapshot. So this drops all that the stored one covers, for
    /// the operator's defragmentation to give back. Any server may do so, since the alarm also prevents an election. Thread-safe.
    /// </summary>
    public async Task FreeSpaceAsync(CancellationToken stop)
    {
        try
        {
            if (await exchange.FindAsync(stop) is var (stored, _))
            {
                // The owner loop may be ahead of this value, which only keeps more.
                await cleaner.RemoveAllCoveredAsync(stored.Index, replica.LastBatch, stop);
            }

            await cleaner.CompactAsync(now: true, stop);
        }
        catch (RpcException e) when (!stop.IsCancellationRequested)
        {
            logger.LogWarning("Failed to remove old entries from the full etcd: {Reason}", CallFaults.Text(e));
        }
    }

    public void StartSnapshot()
    {
        var due = options.Snapshots.IsDue(_entriesSinceSnapshot, _bytesSinceSnapshot, _snapshot?.Bytes ?? 0) && !replica.DefersSnapshot;
        if (_snapshotting is not null || (!due && _snapshotRequests.Count == 0))
        {
            return;
        }

        var isHeavy = _bytesSinceSnapshot >= options.HeavyBytes;
        (_entriesSinceSnapshot, _bytesSinceSnapshot) = (0, 0);
        _snapshotWaiters.AddRange(_snapshotRequests);
        _snapshotRequests.Clear();
        var (index, lastBatch, current) = (replica.Applied, replica.LastBatch, _snapshot);
        var captured = current?.Index == index ? null : replica.Capture();
        _snapshotting = Task.Run(() => TakeSnapshotAsync(captured, current, index, lastBatch, isHeavy, loop.Stopping));
    }

    private async Task TakeSnapshotAsync(
        ICapturedSnapshot? captured, LocalSnapshot? current, ulong index, ulong lastBatch, bool isHeavy, CancellationToken stop)
    {
        Exception? error = null;
        try
        {
            var snapshot = captured is null ? current! : await WriteAsync(captured, index);
            loop.Post(() => _snapshot = _snapshot?.Index > snapshot.Index ? _snapshot : snapshot);
            session.Register(snapshot.Index);
            if (session.View is { Mine: true } view)
            {
                await PublishAsync(snapshot, view.Term, lastBatch, isHeavy, stop);
            }
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            // The log still holds everything; the next attempt comes after as many entries again.
            logger.LogError("Failed to take a snapshot at entry {Index}: {Reason}", index, e.Message);
            error = e;
        }

        _failing.Update(error is null ? null : $"The last snapshot of the log failed: {error.Message}");
        loop.Post(() => SnapshotEnded(error));
    }

    private async Task<LocalSnapshot> WriteAsync(ICapturedSnapshot captured, ulong index)
    {
        using (captured)
        {
            return await local.WriteAsync(index, file =>
            {
                captured.WriteTo(file);
                return Task.CompletedTask;
            });
        }
    }

    private async Task PublishAsync(LocalSnapshot snapshot, long term, ulong lastBatch, bool isHeavy, CancellationToken stop)
    {
        try
        {
            var fits = snapshot.Bytes <= options.MaxStoredSnapshotBytes;
            if (fits)
            {
                await exchange.StoreAsync(snapshot, term, stop);
            }
            else
            {
                logger.LogWarning(
                    "The snapshot is too large to store in etcd ({Bytes} bytes, limit {Limit}); a new server needs a copy of another "
                    + "server's snapshot file",
                    snapshot.Bytes,
                    options.MaxStoredSnapshotBytes);
            }

            var stored = await exchange.FindAsync(stop);
            var trailing = isHeavy ? 0 : options.TrailingEntries;
            await cleaner.RemoveAsync(fits ? stored?.Snapshot.Index ?? 0 : snapshot.Index, lastBatch, (ulong)trailing, stop);
        }
        catch (RpcException e) when (!stop.IsCancellationRequested)
        {
            logger.LogWarning(
                "Failed to store the snapshot at entry {Index} in etcd; the log is not compacted: {Reason}",
                snapshot.Index, CallFaults.Text(e));
        }

        await cleaner.RefreshAsync(store, stop);
        await cleaner.CompactAsync(now: isHeavy || isDiskFull(), stop);
    }

    private void SnapshotEnded(Exception? error)
    {
        _snapshotting = null;

        // Publish first, so that waiters see the snapshot in the status.
        publishStatus();
        foreach (var waiter in _snapshotWaiters)
        {
            if (error is null)
            {
                waiter.TrySetResult();
            }
            else
            {
                waiter.TrySetException(error);
            }
        }

        _snapshotWaiters.Clear();
    }
}
