using Grpc.Core;
using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Etcd.Snapshots;
using Konsul.Mesh.Log;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>
/// Batches arrive through a watch and through range reads from the last applied one. Reads fill gaps and satisfy read barriers; the watch
/// only reduces latency and may miss events.
/// </summary>
public sealed partial class EtcdLog
{
    private const int LogWatch = 1;
    private const int LeaderWatch = 2;
    private const int FetchTries = 5;
    private static readonly TimeSpan WatchPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestWatchPause = TimeSpan.FromSeconds(5);

    /// <summary>Barriers waiting for the next read.</summary>
    private readonly List<Barrier> _barriers = [];

    /// <summary>Barriers served by the read in progress.</summary>
    private readonly List<Barrier> _passing = [];

    private bool _reading;
    private ulong _highest;
    private long _revision;

    /// <summary>A batch was seen that cannot be applied before others.</summary>
    private bool IsBehind => _highest >= _replica.Next;

    private void RestoreLocal()
    {
        while (_local.Newest() is var (path, index))
        {
            try
            {
                Restore(LocalSnapshots.Check(path, index));
                return;
            }
            catch (InvalidDataException e)
            {
                _logger.LogWarning("Discarding {File} and reading the log from etcd instead: {Reason}", path, e.Message);
                File.Delete(path);
            }
        }
    }

    private void Restore(LocalSnapshot snapshot)
    {
        using (var body = snapshot.Open())
        {
            _replica.Restore(body);
        }

        _snapshot = snapshot;
        (_entriesSinceSnapshot, _bytesSinceSnapshot) = (0, 0);
        _session.Register(snapshot.Index);
    }

    /// <summary>A log that ends before the applied index is an older copy; continuing would fork the history.</summary>
    private async Task CheckHistoryAsync(CancellationToken stop)
    {
        if (_replica.Applied == 0)
        {
            return;
        }

        var found = (await _store.ReadAsync(_replica.LastBatch, stop)).Kvs;
        if (found.Count == 0)
        {
            throw new EtcdException(
                EtcdFailure.Damaged,
                $"The log in etcd ends before entry {_replica.LastBatch}, which this server has applied: etcd was restored from a "
                + $"backup. To continue from the backup, delete {_local.Folder} on every server.");
        }

        if (_store.Decode(found[0]) is var batch && batch.First == _replica.LastBatch && batch.Chain != _replica.Chain)
        {
            throw new EtcdException(
                EtcdFailure.Damaged,
                $"Entry {batch.First} in etcd differs from the one this server applied: etcd was restored from a backup and written to "
                + $"since. To continue from the backup, delete {_local.Folder} on this server.");
        }
    }

    private async Task CatchUpAsync(CancellationToken cancellationToken)
    {
        await PassBarrierAsync(null, cancellationToken);
        await _cleaner.RefreshAsync(_store, cancellationToken);
    }

    private void StartRead()
    {
        if (!_reading && (_barriers.Count > 0 || IsBehind))
        {
            _passing.AddRange(_barriers);
            _barriers.Clear();
            Read();
        }
    }

    private void Read()
    {
        _reading = true;
        var (from, highest) = (_replica.Next, _highest);
        RunInBackground(() => _store.ReadAsync(from, _stop.Token), answer => ReadEnded(answer, highest));
    }

    /// <param name="answer">A few batches.</param>
    /// <param name="highest">A batch seen before the read began, so the read must reach it.</param>
    private void ReadEnded(RangeResponse answer, ulong highest)
    {
        if (answer.Header.Revision < _revision)
        {
            throw new LogStoppedException(
                $"The etcd revision went back from {_revision} to {answer.Header.Revision}: etcd was restored from a backup, or this "
                + $"is a different etcd cluster.");
        }

        _revision = answer.Header.Revision;
        foreach (var found in answer.Kvs)
        {
            var batch = _store.Decode(found);
            if (batch.First > _replica.Next)
            {
                Install(batch.First);
                return;
            }

            Offer(batch);
        }

        if (answer.More)
        {
            Read();
            return;
        }

        if (_replica.Next <= highest)
        {
            throw new LogStoppedException(
                $"Entry {_replica.Next} is missing from etcd, although the log reached entry {highest}: its keys were deleted.");
        }

        _reading = false;
        _passing.ForEach(b => b.Complete(_replica.Applied, _revision));
        _passing.Clear();
    }

    /// <summary>
    /// Restores the stored snapshot, because entries before <paramref name="oldest"/> were removed before this server read them.
    /// </summary>
    private void Install(ulong oldest)
    {
        var applied = _replica.Applied;
        _logger.LogInformation(
            "Entries {From} to {To} were compacted in etcd; restoring the snapshot stored there", applied + 1, oldest - 1);
        RunInBackground(() => Task.Run(() => FetchSnapshotAsync(applied, oldest, _stop.Token)), Installed);
    }

    private void Installed(LocalSnapshot snapshot)
    {
        Restore(snapshot);
        if (_inFlight is { } inFlight)
        {
            inFlight.Overtaken = true;
        }

        Read();
    }

    private async Task<LocalSnapshot> FetchSnapshotAsync(ulong applied, ulong oldest, CancellationToken stop)
    {
        for (var i = 1; ; i++)
        {
            if (await _exchange.FindAsync(stop) is not var (stored, revision) || stored.Index <= applied || stored.Index + 1 < oldest)
            {
                throw new LogStoppedException(
                    $"Entries {applied + 1} to {oldest - 1} were removed from etcd and no snapshot in etcd covers them (it may exceed "
                    + $"the size limit). Stop this server, copy snap-*.snap from the same directory of a healthy server into "
                    + $"{_local.Folder}, and restart.");
            }

            try
            {
                return await _local.WriteAsync(stored.Index, file => _exchange.FetchAsync(stored, revision, file, stop));
            }
            catch (InvalidDataException e) when (i < FetchTries)
            {
                _logger.LogWarning("Cannot use the snapshot at entry {Index} in etcd, retrying: {Reason}", stored.Index, e.Message);
            }
        }
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        var pause = WatchPause;
        while (!stop.IsCancellationRequested)
        {
            var started = _time.GetTimestamp();
            try
            {
                var (_, revision) = await PassBarrierAsync(null, stop);
                _session.Wake();
                await _client.WatchAsync(Watches(revision + 1), WatchedAsync, stop);
            }
            catch (RpcException e) when (!stop.IsCancellationRequested)
            {
                _logger.LogWarning("The etcd watch ended; rereading the log: {Reason}", CallFaults.Text(e));
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }

            // Back off, so that a repeatedly rejected watch does not flood the log.
            pause = _time.GetElapsedTime(started) > LongestWatchPause ? WatchPause : pause * 2 < LongestWatchPause ? pause * 2 : LongestWatchPause;
            await Task.Delay(pause, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private WatchCreateRequest[] Watches(long revision)
    {
        var log = new WatchCreateRequest
        {
            WatchId = LogWatch,
            Key = _keys.Log,
            RangeEnd = LogKeys.After(_keys.Log),
            StartRevision = revision,
            Fragment = true,
        };
        log.Filters.Add(WatchCreateRequest.Types.FilterType.Nodelete);
        return [log, new WatchCreateRequest { WatchId = LeaderWatch, Key = _keys.Leader, StartRevision = revision }];
    }

    private async ValueTask WatchedAsync(WatchResponse answer)
    {
        if (answer.Canceled)
        {
            // Compaction or missing permission is not the endpoint's fault, so do not fail over.
            throw new RpcException(new Status(StatusCode.OutOfRange,
                $"etcd canceled the watch: {answer.CancelReason} (compact revision {answer.CompactRevision})"));
        }

        if (answer.WatchId == LeaderWatch && answer.Events.Count > 0)
        {
            _session.Wake();
        }
        else if (answer.WatchId == LogWatch && answer.Events.Count > 0)
        {
            // Keep one response in memory at a time.
            var taken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _mailbox.Writer.TryWrite(() =>
            {
                foreach (var put in answer.Events.Where(e => e.Type == Event.Types.EventType.Put))
                {
                    Offer(_store.Decode(put.Kv));
                }

                taken.SetResult();
            });
            await taken.Task.WaitAsync(_stop.Token);
        }
    }

    /// <summary>Reads now and then, in case the watch is silent without being broken (etcd had such faults).</summary>
    private async Task CheckAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.Delay(_options.CheckEvery, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                await PassBarrierAsync(_time.GetTimestamp(), stop);
                await _cleaner.RefreshAsync(_store, stop);
                if (_session.View.Mine)
                {
                    await _cleaner.CompactAsync(Status.DiskFull, stop);
                }
            }
            catch (TimeoutException)
            {
                // The read path has already reported it.
            }
            catch (Exception e) when (e is LogStoppedException || stop.IsCancellationRequested)
            {
                return;
            }
        }
    }
}
