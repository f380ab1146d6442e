using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Configuration;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Etcd.Snapshots;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>
/// Checks at startup that the endpoints are one etcd cluster, that access is granted, and that the log under the prefix is ours. The first
/// server creates the log: the <c>cluster</c> key with a random ID, and an empty first batch.
/// </summary>
internal sealed class LogBootstrap(
    EtcdClient client, LogKeys keys, EtcdLogOptions options, LocalSnapshots local, TimeProvider time, ILogger logger)
{
    private const string Version = "1";
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        while (true)
        {
            string reason;
            try
            {
                await CheckEndpointsAsync(cancellationToken);
                var id = await FindAsync(cancellationToken)
                    ?? await CreateLogAsync(cancellationToken);
                if (local.ClusterId() is null)
                {
                    local.SetClusterId(id);
                }

                return;
            }
            catch (EtcdException e) when (e.Failure == EtcdFailure.Unreachable)
            {
                reason = e.Message;
            }
            catch (RpcException e) when (!cancellationToken.IsCancellationRequested)
            {
                reason = CallFaults.Of(e) switch
                {
                    CallFault.Denied => throw Denied(e),
                    CallFault.NoSpace => throw new EtcdException(
                        EtcdFailure.Unreachable,
                            "Cannot create the log: etcd's space quota is exceeded. Free space and disarm the NOSPACE alarm."),
                    _ => $"etcd is not responding: {CallFaults.Text(e)}",
                };
            }

            if (time.GetElapsedTime(started) > options.StartTimeout)
            {
                throw new EtcdException(EtcdFailure.Unreachable, reason);
            }

            logger.LogInformation("Waiting for etcd: {Reason}", reason);
            await Task.Delay(Pause, time, cancellationToken);
        }
    }

    /// <summary>One responding endpoint suffices, but all that respond must be in the same etcd cluster.</summary>
    private async Task CheckEndpointsAsync(CancellationToken stop)
    {
        var reasons = new List<string>();
        (Endpoint Endpoint, ulong Id)? first = null;
        foreach (var endpoint in client.Endpoints)
        {
            try
            {
                var status = await client.StatusAsync(endpoint, stop);
                var id = status.Header?.ClusterId ?? 0;
                if (id == 0 || status.Version.Length == 0)
                {
                    reasons.Add($"{endpoint.Address} responded, but is not an etcd server");
                    continue;
                }

                first ??= (endpoint, id);
                if (id != first.Value.Id)
                {
                    throw new EtcdException(
                        EtcdFailure.WrongCluster,
                            $"The endpoints {first.Value.Endpoint.Address} and {endpoint.Address} belong to different etcd clusters.");
                }
            }
            catch (RpcException e) when (!stop.IsCancellationRequested)
            {
                if (CallFaults.Of(e) == CallFault.Denied)
                {
                    throw Denied(e);
                }

                reasons.Add($"{endpoint.Address}: {CallFaults.Text(e)}");
            }
        }

        if (first is null)
        {
            throw new EtcdException(EtcdFailure.Unreachable, $"No etcd endpoint is reachable. {string.Join("; ", reasons)}");
        }

        reasons.ForEach(r => logger.LogWarning("An etcd endpoint is unreachable; using the others: {Reason}", r));
    }

    /// <returns>The log's id; null when there is no log yet.</returns>
    private async Task<string?> FindAsync(CancellationToken stop)
    {
        var known = local.ClusterId();
        if ((await client.RangeAsync(new RangeRequest { Key = keys.Cluster }, stop)).Kvs is not [var found])
        {
            if (known is not null)
            {
                throw new EtcdException(
                    EtcdFailure.WrongCluster,
                    $"etcd has no log under {keys.Prefix}, but {local.Folder} belongs to log {known}: this is a different etcd "
                    + $"cluster, or it lost its data. To start over, delete that directory.");
            }

            return null;
        }

        if (found.Value.Length > 512 || found.Value.ToStringUtf8().Split(' ') is not [Version, { Length: 32 } id, var owner])
        {
            throw new EtcdException(
                EtcdFailure.WrongCluster,
                    $"The etcd key {LogKeys.Text(keys.Cluster)} has an unrecognized value: another application uses the prefix.");
        }

        if (owner != options.ClusterId)
        {
            throw new EtcdException(
                EtcdFailure.WrongCluster,
                    $"The log under {keys.Prefix} in etcd belongs to \"{owner}\", but this server belongs to \"{options.ClusterId}\".");
        }

        if (known is not null && known != id)
        {
            throw new EtcdException(
                EtcdFailure.WrongCluster,
                    $"The log under {keys.Prefix} in etcd is {id}, but {local.Folder} belongs to log {known}: this is a different etcd "
                    + $"cluster.");
        }

        return id;
    }

    private async Task<string> CreateLogAsync(CancellationToken stop)
    {
        var all = new RangeRequest { Key = keys.All, RangeEnd = LogKeys.After(keys.All), Limit = 1, KeysOnly = true };
        if ((await client.RangeAsync(all, stop)).Kvs is [var stranger] && await FindAsync(stop) is null)
        {
            throw new EtcdException(
                EtcdFailure.WrongCluster,
                    $"etcd has unrelated keys under {keys.Prefix}, such as {LogKeys.Text(stranger.Key)}: choose another prefix.");
        }

        var id = Guid.NewGuid();
        var found = new TxnRequest();
        found.Compare.Add(new Compare { Key = keys.Cluster, Target = Compare.Types.CompareTarget.Create, CreateRevision = 0 });
        found.Success.Add(Put(keys.Cluster, ByteString.CopyFromUtf8($"{Version} {id:N} {options.ClusterId}")));
        found.Success.Add(Put(keys.Batch(1), UnsafeByteOperations.UnsafeWrap(BatchCodec.Encode(id, 0, 1, [], 0))));
        var answer = await client.TxnAsync(found, stop);
        if (answer.Succeeded)
        {
            logger.LogInformation("Created a new log under {Prefix} in etcd", keys.Prefix);
        }

        return await FindAsync(stop) ?? throw new RpcException(new Status(StatusCode.Unavailable,
            "The log was deleted right after it was created."));
    }

    private static RequestOp Put(ByteString key, ByteString value) => new() { RequestPut = new PutRequest { Key = key, Value = value } };

    private static EtcdException Denied(RpcException e) =>
        new(EtcdFailure.Denied,
            $"etcd denied access: {CallFaults.Text(e)}. Use an etcd user with read and write permission on the prefix.", e);
}
