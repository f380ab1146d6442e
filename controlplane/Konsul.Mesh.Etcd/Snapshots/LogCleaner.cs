using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Configuration;
using Konsul.Mesh.Etcd.Protocol;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd.Snapshots;

/// <summary>
/// Runs on the leader, or on any server while etcd is full. Deletes entries that the stored snapshot covers and no live server needs,
/// except for a trailing window, and later compacts etcd's history. Always keeps the newest batch, whose key the next append requires.
/// </summary>
internal sealed class LogCleaner(EtcdClient client, LogKeys keys, EtcdLogOptions options, TimeProvider time, ILogger logger)
{
    private readonly Queue<(long Revision, long Since)> _removed = new();
    private readonly Lock _lock = new();
    private ulong _first;
    private bool _warned;

    /// <summary>The oldest entry in etcd, as last seen.</summary>
    public ulong First => Volatile.Read(ref _first);

    public async Task RefreshAsync(BatchStore store, CancellationToken stop) =>
        Volatile.Write(ref _first, await store.FirstAsync(stop) ?? 0);

    /// <param name="snapshot">The last entry that the stored snapshot holds.</param>
    /// <param name="lastBatch">The first index of a batch that stays, with all after it.</param>
    /// <param name="trailing">How many entries stay before the oldest snapshot.</param>
    public async Task RemoveAsync(ulong snapshot, ulong lastBatch, ulong trailing, CancellationToken stop)
    {
        var servers = await client.RangeAsync(new RangeRequest { Key = keys.Servers, RangeEnd = LogKeys.After(keys.Servers) }, stop);
        var oldest = servers.Kvs.Select(s => SnapshotOf(s.Value)).Append(snapshot).Min();
        await RemoveBeforeAsync(Math.Min(oldest > trailing ? oldest - trailing + 1 : 0, lastBatch), stop);
    }

    /// <summary>For a full etcd. A server that lacks these entries reads the stored snapshot instead.</summary>
    public Task RemoveAllCoveredAsync(ulong snapshot, ulong lastBatch, CancellationToken stop) =>
        RemoveBeforeAsync(Math.Min(snapshot + 1, lastBatch), stop);

    /// <summary>Compacts up to what was removed long enough ago, or all of it.</summary>
    public async Task CompactAsync(bool now, CancellationToken stop)
    {
        if (options.CompactAfter == Timeout.InfiniteTimeSpan || TakeDue(now) is not { } revision)
        {
            return;
        }

        try
        {
            await client.CompactAsync(new CompactionRequest { Revision = revision }, stop);
        }
        catch (RpcException e) when (CallFaults.Of(e) == CallFault.Compacted)
        {
            // Already compacted by another client.
        }
        catch (RpcException e) when (!stop.IsCancellationRequested)
        {
            logger.Log(
                _warned ? LogLevel.Debug : LogLevel.Warning,
                    "Failed to compact etcd; consider enabling its auto-compaction: {Reason}", CallFaults.Text(e));
            _warned = true;
        }
    }

    private async Task RemoveBeforeAsync(ulong keep, CancellationToken stop)
    {
        if (keep <= First)
        {
            return;
        }

        var remove = new DeleteRangeRequest { Key = keys.Log, RangeEnd = keys.Batch(keep) };
        var answer = await client.DeleteAsync(remove, stop);
        lock (_lock)
        {
            _removed.Enqueue((answer.Header.Revision, time.GetTimestamp()));
        }

        logger.LogInformation("Removed {Count} batches before entry {Index} from etcd", answer.Deleted, keep);
    }

    private long? TakeDue(bool now)
    {
        lock (_lock)
        {
            long? due = null;
            while (_removed.TryPeek(out var oldest) && (now || time.GetElapsedTime(oldest.Since) >= options.CompactAfter))
            {
                due = _removed.Dequeue().Revision;
            }

            return due;
        }
    }

    /// <summary>Parses a server's snapshot index. An invalid value yields 0, which blocks all removal.</summary>
    private static ulong SnapshotOf(ByteString value) =>
        value.Length <= 20 && ulong.TryParse(value.ToStringUtf8(), NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index : 0;
}
