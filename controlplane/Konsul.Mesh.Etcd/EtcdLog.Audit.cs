using System.Collections.Immutable;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Audit;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>Presence and state audit: each server stores its digest report in etcd under its lease and reads the others'.</summary>
public sealed partial class EtcdLog : IAuditedLog
{
    private readonly CheckpointLog _checkpoints;
    private ImmutableHashSet<string> _others = [];

    /// <summary>The servers that had a report at the last read. With etcd, every server counts as a voter.</summary>
    public int Voters => Volatile.Read(ref _others).Count + 1;

    /// <summary>IDs of servers with a live lease, including those that exited within the TTL without revoking it.</summary>
    /// <exception cref="TimeoutException">etcd has not answered in time.</exception>
    public async Task<IReadOnlySet<string>> PresentAsync(CancellationToken cancellationToken)
    {
        var all = new RangeRequest { Key = _keys.Servers, RangeEnd = LogKeys.After(_keys.Servers), KeysOnly = true };
        try
        {
            var found = (await _client.RangeAsync(all, cancellationToken, _options.ResponseTimeout)).Kvs;
            return found.Select(kv => NameOf(kv, _keys.Servers)).ToHashSet(StringComparer.Ordinal);
        }
        catch (RpcException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException($"etcd did not respond: {CallFaults.Text(e)}", e);
        }
    }

    public async Task<CheckpointReport> ReportAsync(CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<CheckpointReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_mailbox.Writer.TryWrite(() => done.TrySetResult(_checkpoints.Report(_replica.Applied) with { Server = _options.NodeId })))
        {
            throw Ended();
        }

        await Task.WhenAny(done.Task, _completion.Task).WaitAsync(cancellationToken);
        return done.Task.IsCompleted ? await done.Task : throw Ended();
    }

    public async Task<IReadOnlyList<CheckpointReport>> ExchangeAsync(CheckpointReport own, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(own);
        try
        {
            await PublishAsync(own, cancellationToken);
            var all = new RangeRequest { Key = _keys.Checks, RangeEnd = LogKeys.After(_keys.Checks) };
            var found = (await _client.RangeAsync(all, cancellationToken)).Kvs;
            var others = found
                .Select(kv => (Name: NameOf(kv, _keys.Checks), Report: CheckpointReport.Decode(kv.Value.Span)))
                .Where(o => o.Name != _options.NodeId && o.Report is not null)
                .Select(o => o.Report! with { Server = o.Name })
                .ToList();
            Volatile.Write(ref _others, [.. others.Select(o => o.Server)]);
            return others;
        }
        catch (RpcException e) when (!cancellationToken.IsCancellationRequested)
        {
            _logger.LogDebug("Skipping this round of state digest comparison: {Reason}", CallFaults.Text(e));
            return [];
        }
    }

    public bool IsMember(string server) => server == _options.NodeId || Volatile.Read(ref _others).Contains(server);

    public void Fence(string reason) => _mailbox.Writer.TryWrite(() => throw new LogStoppedException(reason));

    private async Task PublishAsync(CheckpointReport own, CancellationToken cancellationToken)
    {
        if (_session.Lease is var lease and not 0)
        {
            var report = new PutRequest { Key = _keys.Check(_options.NodeId), Value = UnsafeByteOperations.UnsafeWrap(own.Encode()), Lease = lease };
            await _client.PutAsync(report, cancellationToken);
        }
    }

    private static string NameOf(KeyValue server, ByteString folder) => LogKeys.Text(server.Key)[LogKeys.Text(folder).Length..];

    private LogStoppedException Ended() => Volatile.Read(ref _failure) ?? new LogStoppedException("The log is closed.");
}
