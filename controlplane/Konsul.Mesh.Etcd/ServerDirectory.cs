using System.Collections.Immutable;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Configuration;
using Konsul.Mesh.Etcd.Leadership;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Raft.Host.Audit;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>Presence and state audit: each server stores its digest report in etcd under its lease and reads the others'.</summary>
internal sealed class ServerDirectory(EtcdLogOptions options, EtcdClient client, LogKeys keys, LeaseSession session, ILogger logger)
{
    private ImmutableHashSet<string> _others = [];

    /// <summary>The servers that had a report at the last read. With etcd, every server counts as a voter.</summary>
    public int Voters => Volatile.Read(ref _others).Count + 1;

    /// <summary>IDs of servers with a live lease, including those that exited within the TTL without revoking it.</summary>
    /// <exception cref="TimeoutException">etcd has not answered in time.</exception>
    public async Task<IReadOnlySet<string>> PresentAsync(CancellationToken cancellationToken)
    {
        var all = new RangeRequest { Key = keys.Servers, RangeEnd = LogKeys.After(keys.Servers), KeysOnly = true };
        try
        {
            var found = (await client.RangeAsync(all, cancellationToken, options.ResponseTimeout)).Kvs;
            return found.Select(kv => NameOf(kv, keys.Servers)).ToHashSet(StringComparer.Ordinal);
        }
        catch (RpcException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException($"etcd did not respond: {CallFaults.Text(e)}", e);
        }
    }

    public async Task<IReadOnlyList<CheckpointReport>> ExchangeAsync(CheckpointReport own, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(own);
        try
        {
            await PublishAsync(own, cancellationToken);
            var all = new RangeRequest { Key = keys.Checks, RangeEnd = LogKeys.After(keys.Checks) };
            var found = (await client.RangeAsync(all, cancellationToken)).Kvs;
            var others = found
                .Select(kv => (Name: NameOf(kv, keys.Checks), Report: CheckpointReport.Decode(kv.Value.Span)))
                .Where(o => o.Name != options.NodeId && o.Report is not null)
                .Select(o => o.Report! with { Server = o.Name })
                .ToList();
            Volatile.Write(ref _others, [.. others.Select(o => o.Server)]);
            return others;
        }
        catch (RpcException e) when (!cancellationToken.IsCancellationRequested)
        {
            logger.LogDebug("Skipping this round of state digest comparison: {Reason}", CallFaults.Text(e));
            return [];
        }
    }

    public bool IsMember(string server) => server == options.NodeId || Volatile.Read(ref _others).Contains(server);

    private async Task PublishAsync(CheckpointReport own, CancellationToken cancellationToken)
    {
        if (session.Lease is var lease and not 0)
        {
            var report = UnsafeByteOperations.UnsafeWrap(own.Encode());
            await client.PutAsync(new PutRequest { Key = keys.Check(options.NodeId), Value = report, Lease = lease }, cancellationToken);
        }
    }

    private static string NameOf(KeyValue server, ByteString folder) => LogKeys.Text(server.Key)[LogKeys.Text(folder).Length..];
}
