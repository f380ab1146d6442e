using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Configuration;
using Konsul.Mesh.Etcd.Leadership;
using Konsul.Mesh.Etcd.Snapshots;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Audit;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>
/// A replicated log stored in an existing etcd cluster. Every server appends directly, so proposals need no leader. A lease-elected leader
/// runs singleton work and trims the log. One loop owns the state machine and handles call results and watch events in order; calls run in
/// the background.
/// </summary>
public sealed class EtcdLog : IReplicatedLog, IAuditedLog
{
    private static readonly TimeSpan SweepEvery = TimeSpan.FromMilliseconds(500);

    private readonly EtcdLogOptions _options;
    private readonly EtcdClient _client;
    private readonly BatchStore _store;
    private readonly CheckpointLog _checkpoints;
    private readonly Replica _replica;
    private readonly LocalSnapshots _local;
    private readonly LogCleaner _cleaner;
    private readonly LeaseSession _session;
    private readonly WorkQueue _loop = new();
    private readonly Snapshotter _snapshots;
    private readonly LogAppender _appender;
    private readonly LogReader _reader;
    private readonly LogWatcher _watcher;
    private readonly ServerDirectory _servers;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LogStatus _status;

    private EtcdLog(
        EtcdLogOptions options,
        IReplicatedStateMachine machine,
        EtcdClient client,
        LocalSnapshots local,
        TimeProvider time,
        ILogger logger)
    {
        (_options, _client, _local, _time, _logger) = (options, client, local, time, logger);
        var keys = new LogKeys(options.Prefix);
        _store = new BatchStore(client, keys, time, logger);
        _checkpoints = new CheckpointLog(machine);
        _replica = new Replica(machine, _checkpoints);
        _cleaner = new LogCleaner(client, keys, options, time, logger);
        _session = new LeaseSession(client, keys, options.NodeId, options.LeaseTtl, time, logger);
        _session.Changed += () => _loop.Post(AnnounceLeadership);
        _snapshots = new Snapshotter(
            _loop, options, _store, _replica, _session, local, new SnapshotExchange(client, keys, time), _cleaner, () => Status.DiskFull,
            PublishStatus, logger);
        _appender = new LogAppender(_loop, options, _store, _replica, _session, _snapshots, time, logger);
        _reader = new LogReader(_loop, _store, _replica, _appender, _snapshots, logger);
        _watcher = new LogWatcher(_loop, client, keys, _store, _session, _appender, _reader, time, logger);
        _servers = new ServerDirectory(options, client, keys, _session, logger);
        _status = MakeStatus();
    }

    public event Action<LogStatus>? LeadershipChanged;

    public LogStatus Status
    {
        get
        {
            var status = Volatile.Read(ref _status);
            return status.Role == LogRole.Stopped ? status : WithLeadership(status) with { Queued = _appender.Queued };
        }
    }

    public Task Completion => _completion.Task;

    public int Voters => _servers.Voters;

    /// <summary>Finds or begins the log, restores the newest snapshot, and reads to the log's end.</summary>
    /// <exception cref="EtcdException">etcd does not answer in time, or refuses, or holds another log; nothing was changed.</exception>
    /// <exception cref="LogStoppedException">The state machine cannot apply what the log holds, or the log no longer has what this server needs.</exception>
    /// <exception cref="IOException">Another process uses the directory, or the disk fails.</exception>
    public static async Task<EtcdLog> OpenAsync(
        EtcdLogOptions options, IReplicatedStateMachine machine, TimeProvider time, ILogger logger, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        var local = new LocalSnapshots(options.Directory);
        var client = new EtcdClient(options.Connection, logger);
        EtcdLog? log = null;
        var started = false;
        try
        {
            await new LogBootstrap(client, new LogKeys(options.Prefix), options, local, time, logger)
                .RunAsync(cancellationToken);
            log = new EtcdLog(options, machine, client, local, time, logger);
            log._snapshots.RestoreLocal();
            await log.CheckHistoryAsync(cancellationToken);
            log.Start();
            started = true;
            await log.CatchUpAsync(cancellationToken);
            return log;
        }
        catch
        {
            if (started)
            {
                await log!.DisposeAsync();
            }
            else
            {
                client.Dispose();
                local.Dispose();
            }

            throw;
        }
    }

    /// <exception cref="TimeoutException">etcd has not answered in time; whether the command was appended is not known.</exception>
    /// <inheritdoc/>
    public ValueTask<Committed> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        _appender.ProposeAsync(command, cancellationToken);

    /// <exception cref="TimeoutException">etcd has not answered in time.</exception>
    /// <inheritdoc/>
    public async ValueTask<ulong> ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        (await _reader.PassBarrierAsync(_time.GetTimestamp(), cancellationToken)).Applied;

    /// <summary>The snapshot is this server's; the leader's is put into etcd too, and the log before what every live server has is removed.</summary>
    /// <inheritdoc/>
    public Task SnapshotAsync(CancellationToken cancellationToken = default)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return _loop.Post(() => _snapshots.Request(done))
            ? done.Task.WaitAsync(cancellationToken)
            : Task.FromException(
                _loop.Failure ?? (Exception)new ProposalRefusedException(ProposalRefusal.Unavailable, "The log is shutting down."));
    }

    /// <inheritdoc cref="ServerDirectory.PresentAsync"/>
    public Task<IReadOnlySet<string>> PresentAsync(CancellationToken cancellationToken) => _servers.PresentAsync(cancellationToken);

    public async Task<CheckpointReport> ReportAsync(CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<CheckpointReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_loop.Post(() => done.TrySetResult(_checkpoints.Report(_replica.Applied) with { Server = _options.NodeId })))
        {
            throw _loop.Ended();
        }

        await Task.WhenAny(done.Task, _completion.Task).WaitAsync(cancellationToken);
        return done.Task.IsCompleted ? await done.Task : throw _loop.Ended();
    }

    public Task<IReadOnlyList<CheckpointReport>> ExchangeAsync(CheckpointReport own, CancellationToken cancellationToken) =>
        _servers.ExchangeAsync(own, cancellationToken);

    /// <summary>While leadership is not allowed, this server resigns if it leads, and does not campaign.</summary>
    public void AllowLeadership(bool isAllowed) => _session.AllowLeadership(isAllowed);

    public bool IsMember(string server) => _servers.IsMember(server);

    public void Fence(string reason) => _loop.Post(() => throw new LogStoppedException(reason));

    /// <summary>Finishes accepted proposals, if etcd responds in time, and revokes the lease.</summary>
    public async ValueTask DisposeAsync()
    {
        _loop.Post(_appender.Close);
        await _completion.Task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
        await _reader.PassBarrierAsync(null, cancellationToken);
        await _cleaner.RefreshAsync(_store, cancellationToken);
    }

    private void Start()
    {
        _ = RunAsync();
        _loop.Start(_session.RunAsync);
        _loop.Start(_watcher.WatchAsync);
        _loop.Start(CheckAsync);
    }

    private async Task RunAsync()
    {
        try
        {
            using var sweep = _time.CreateTimer(_ => _loop.Post(Sweep), null, SweepEvery, SweepEvery);
            while (!_appender.IsDone && await _loop.Reader.WaitToReadAsync())
            {
                while (_loop.Reader.TryRead(out var happened))
                {
                    happened();
                }

                _appender.StartAppend();
                _reader.StartRead();
                _snapshots.StartSnapshot();
                PublishStatus();
            }

            await StopAsync(null);
        }
        catch (Exception e)
        {
            await StopAsync(WorkQueue.Stopped(e));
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
                await ProbeQuotaAsync(stop);
                await _reader.PassBarrierAsync(_time.GetTimestamp(), stop);
                await _cleaner.RefreshAsync(_store, stop);
                if (Status.DiskFull)
                {
                    await _snapshots.FreeSpaceAsync(stop);
                }
                else if (_session.View.Mine)
                {
                    await _cleaner.CompactAsync(now: false, stop);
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

    /// <summary>
    /// Only a leader's writes reveal the quota. A server that has stopped writing would never see the alarm end, and servers without a
    /// leader would never learn that the alarm prevents the election.
    /// </summary>
    private async Task ProbeQuotaAsync(CancellationToken stop)
    {
        var isSuspect = Status.DiskFull || _session.View.Leader.Length == 0;
        if (isSuspect && await _store.IsQuotaExceededAsync(stop) is { } isExceeded)
        {
            _loop.Post(() => _appender.DiskFull = isExceeded);
        }
    }

    /// <summary>Fails waiters that have exceeded the response timeout.</summary>
    private void Sweep()
    {
        var late = (long? since) => since is { } then && _time.GetElapsedTime(then) > _options.ResponseTimeout;
        var reason = $"etcd has not responded for {_options.ResponseTimeout.TotalSeconds:0.#} s";
        _appender.FailLate(late, reason);
        _reader.FailLate(late, reason);
    }

    private void AnnounceLeadership() => LeadershipChanged?.Invoke(Status);

    private async Task StopAsync(LogStoppedException? failure)
    {
        await _loop.StopAsync(failure, _logger);
        await _snapshots.Writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _loop.Complete();
        while (_loop.Reader.TryRead(out var happened))
        {
            try
            {
                happened();
            }
            catch (LogStoppedException e)
            {
                _logger.LogDebug("Error during shutdown: {Message}", e.Message);
            }
        }

        _appender.FailAll(_loop.Ended());
        _reader.FailAll(_loop.Ended());
        _snapshots.FailAll(_loop.Ended());
        _client.Dispose();
        _local.Dispose();
        var status = MakeStatus() with { Role = LogRole.Stopped, Leader = "", Failure = failure?.Message ?? "" };
        Volatile.Write(ref _status, status);
        LeadershipChanged?.Invoke(status);
        if (failure is null)
        {
            _completion.TrySetResult();
        }
        else
        {
            _completion.TrySetException(failure);
            _ = _completion.Task.Exception;
        }
    }

    private void PublishStatus() => Volatile.Write(ref _status, MakeStatus());

    private LogStatus WithLeadership(LogStatus status)
    {
        var view = _session.View;
        return status with { Role = view.Mine ? LogRole.Leader : LogRole.Follower, Term = (ulong)view.Term, Leader = view.Leader };
    }

    private LogStatus MakeStatus() => WithLeadership(new LogStatus
    {
        NodeId = _options.NodeId,
        Role = LogRole.Follower,
        FirstIndex = _cleaner.First,
        LastIndex = Math.Max(_appender.Highest, _replica.Applied),
        CommitIndex = Math.Max(_appender.Highest, _replica.Applied),
        AppliedIndex = _replica.Applied,
        SnapshotIndex = _snapshots.Newest?.Index ?? 0,
        SnapshotBytes = _snapshots.Newest?.Bytes ?? 0,
        LogBytes = _snapshots.BytesSinceSnapshot,
        Syncs = _appender.Appends,
        DiskFull = _appender.DiskFull,
        Fault = _appender.DiskFull ? LogFault.QuotaExceeded : LogFault.None,
    });
}
