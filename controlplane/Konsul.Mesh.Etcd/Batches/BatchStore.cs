using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Log;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd.Batches;

/// <summary>
/// Stores the log in etcd. A batch is created only if its key is absent, which orders all writers, and the previous batch's key exists,
/// which rejects a stale writer whose index was already removed.
/// </summary>
internal sealed class BatchStore(EtcdClient client, LogKeys keys, TimeProvider time, ILogger logger)
{
    /// <summary>Batches read at once; bounds memory together with the size of a batch.</summary>
    private const int ReadAtOnce = 16;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The first attempt's timeout; it doubles per retry, up to the call timeout. Otherwise a hung member, or a leader that died with the
    /// request, would stall all writes for a full call timeout.
    /// </summary>
    private static readonly TimeSpan FirstTry = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestTry = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Retries until the outcome is known. Retries use the same key and value, so a late first attempt is harmless. A rejection is final
    /// only if no earlier attempt is in doubt.
    /// </summary>
    /// <param name="index">The batch's first index.</param>
    /// <param name="lastBatch">The previous batch, which must exist.</param>
    /// <param name="blocked">Called for each rejection that is not final: writes are blocked and the outcome is unknown.</param>
    public async Task<AppendOutcome> AppendAsync(
        ulong index, ulong lastBatch, ReadOnlyMemory<byte> value, Action<AppendOutcome.Refused> blocked, CancellationToken stop)
    {
        var create = new TxnRequest();
        create.Compare.Add(Created(keys.Batch(index), Compare.Types.CompareResult.Equal));
        create.Compare.Add(Created(keys.Batch(lastBatch), Compare.Types.CompareResult.Greater));
        create.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = keys.Batch(index), Value = UnsafeByteOperations.UnsafeWrap(value) } });
        create.Failure.Add(new RequestOp { RequestRange = From(index) });

        var inDoubt = false;
        for (var (pause, limit) = (FirstPause, FirstTry); ; (pause, limit) = (Longer(pause, LongestPause), Longer(limit, LongestTry)))
        {
            try
            {
                var answer = await client.TxnAsync(create, stop, limit);
                return answer.Succeeded
                    ? new AppendOutcome.Appended()
                    : new AppendOutcome.Taken(answer.Responses is [{ ResponseRange: { } found }] ? found.Kvs : []);
            }
            catch (RpcException e) when (!stop.IsCancellationRequested)
            {
                if (Refusal(e) is { } refused)
                {
                    // Earlier attempts were too large as well, so none of them can succeed.
                    if (!inDoubt || refused.Refusal == ProposalRefusal.TooLarge)
                    {
                        return refused;
                    }

                    blocked(refused);
                }

                inDoubt |= CallFaults.Of(e) == CallFault.Unavailable;
                logger.LogWarning("etcd has not confirmed entry {Index}, retrying: {Reason}", index, CallFaults.Text(e));
                await Task.Delay(pause, time, stop);
            }
        }
    }

    /// <summary>The first batches from the one at <paramref name="index"/> on; a linearizable read, tried until it succeeds.</summary>
    public Task<RangeResponse> ReadAsync(ulong index, CancellationToken stop) => ReadAsync(From(index), stop);

    /// <summary>The index of the oldest batch; null when there is none.</summary>
    public async Task<ulong?> FirstAsync(CancellationToken stop)
    {
        var first = From(0);
        (first.Limit, first.KeysOnly) = (1, true);
        return await ReadAsync(first, stop) is { Kvs: [var found] } ? keys.IndexOf(found) : null;
    }

    /// <summary>
    /// Whether etcd's NOSPACE alarm is raised; null if etcd did not say. Listing alarms can need the root role, so this sends a transaction
    /// whose condition never holds. It writes nothing, but the alarm makes etcd reject every transaction that contains a put.
    /// </summary>
    public async Task<bool?> IsQuotaExceededAsync(CancellationToken stop)
    {
        var probe = new TxnRequest();
        probe.Compare.Add(Created(keys.QuotaProbe, Compare.Types.CompareResult.Less));
        probe.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = keys.QuotaProbe } });
        try
        {
            await client.TxnAsync(probe, stop);
            return false;
        }
        catch (RpcException e) when (!stop.IsCancellationRequested)
        {
            return CallFaults.Of(e) == CallFault.NoSpace ? true : null;
        }
    }

    public Batch Decode(KeyValue found)
    {
        var index = keys.IndexOf(found);
        var batch = BatchCodec.Decode(found.Value.Memory, LogKeys.Text(found.Key));
        return batch.First == index
            ? batch
            : throw new EtcdException(EtcdFailure.Damaged,
                $"The batch under etcd key {LogKeys.Text(found.Key)} has the wrong index {batch.First}.");
    }

    private async Task<RangeResponse> ReadAsync(RangeRequest request, CancellationToken stop)
    {
        var warned = false;
        for (var (pause, limit) = (FirstPause, FirstTry); ; (pause, limit) = (Longer(pause, LongestPause), Longer(limit, LongestTry)))
        {
            try
            {
                return await client.RangeAsync(request, stop, limit);
            }
            catch (RpcException e) when (!stop.IsCancellationRequested)
            {
                logger.Log(warned ? LogLevel.Debug : LogLevel.Warning,
                    "Failed to read the log from etcd, retrying: {Reason}", CallFaults.Text(e));
                warned = true;
                await Task.Delay(pause, time, stop);
            }
        }
    }

    private RangeRequest From(ulong index) => new() { Key = keys.Batch(index), RangeEnd = LogKeys.After(keys.Log), Limit = ReadAtOnce };

    private static Compare Created(ByteString key, Compare.Types.CompareResult result) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Create, Result = result, CreateRevision = 0 };

    private static AppendOutcome.Refused? Refusal(RpcException e) => CallFaults.Of(e) switch
    {
        CallFault.NoSpace => new(
            ProposalRefusal.DiskFull,
                "etcd's space quota is exceeded: compact and defragment etcd, or raise the quota, then disarm the NOSPACE alarm."),
        CallFault.TooLarge => new(ProposalRefusal.TooLarge, $"etcd rejected the request as too large: {CallFaults.Text(e)}"),
        CallFault.Busy => new(ProposalRefusal.Overloaded, "etcd is overloaded (too many requests). Try again later."),
        CallFault.Denied => new(ProposalRefusal.Unavailable, $"etcd denied the write: {CallFaults.Text(e)}"),
        _ => null,
    };

    private static TimeSpan Longer(TimeSpan time, TimeSpan longest) => time * 2 < longest ? time * 2 : longest;
}
