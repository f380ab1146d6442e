using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Etcd.Snapshots;
using Konsul.Mesh.Log;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>
/// Reads from the last applied batch to the end of the log, which fills gaps and satisfies read barriers. Only
/// <see cref="PassBarrierAsync"/> may be called outside the owner loop.
/// </summary>
internal sealed class LogReader(
    WorkQueue loop, BatchStore store, Replica replica, LogAppender appender, Snapshotter snapshots, ILogger logger)
{
    /// <summary>Barriers waiting for the next read.</summary>
    private readonly List<Barrier> _barriers = [];

    /// <summary>Barriers served by the read in progress.</summary>
    private readonly List<Barrier> _passing = [];

    private bool _reading;
    private long _revision;

    /// <param name="since">The timestamp at which the wait began; null for no timeout.</param>
    public Task<(ulong Applied, long Revision)> PassBarrierAsync(long? since, CancellationToken cancellationToken)
    {
        var barrier = new Barrier(since);
        return loop.Post(() => _barriers.Add(barrier))
            ? barrier.Task.WaitAsync(cancellationToken)
            : Task.FromException<(ulong, long)>(loop.Ended());
    }

    public void StartRead()
    {
        if (!_reading && (_barriers.Count > 0 || appender.IsBehind))
        {
            _passing.AddRange(_barriers);
            _barriers.Clear();
            Read();
        }
    }

    public void FailLate(Func<long?, bool> late, string reason)
    {
        _barriers.RemoveAll(b => Fail(b, late(b.Since)));
        _passing.RemoveAll(b => Fail(b, late(b.Since)));
        bool Fail(Barrier barrier, bool isLate)
        {
            if (isLate)
            {
                barrier.Fail(new TimeoutException($"{reason}; the local state may be stale."));
            }

            return isLate;
        }
    }

    public void FailAll(LogStoppedException failure) => _barriers.Concat(_passing).ToList().ForEach(b => b.Fail(failure));

    private void Read()
    {
        _reading = true;
        var (from, highest) = (replica.Next, appender.Highest);
        loop.RunInBackground(() => store.ReadAsync(from, loop.Stopping), answer => ReadEnded(answer, highest));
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
            var batch = store.Decode(found);
            if (batch.First > replica.Next)
            {
                Install(batch.First);
                return;
            }

            appender.Offer(batch);
        }

        if (answer.More)
        {
            Read();
            return;
        }

        if (replica.Next <= highest)
        {
            throw new LogStoppedException(
                $"Entry {replica.Next} is missing from etcd, although the log reached entry {highest}: its keys were deleted.");
        }

        _reading = false;
        _passing.ForEach(b => b.Complete(replica.Applied, _revision));
        _passing.Clear();
    }

    /// <summary>
    /// Restores the stored snapshot, because entries before <paramref name="oldest"/> were removed before this server read them.
    /// </summary>
    private void Install(ulong oldest)
    {
        var applied = replica.Applied;
        logger.LogInformation(
            "Entries {From} to {To} were compacted in etcd; restoring the snapshot stored there", applied + 1, oldest - 1);
        loop.RunInBackground(() => Task.Run(() => snapshots.FetchSnapshotAsync(applied, oldest, loop.Stopping)), Installed);
    }

    private void Installed(LocalSnapshot snapshot)
    {
        snapshots.Restore(snapshot);
        appender.OnSnapshotInstalled();
        Read();
    }
}
