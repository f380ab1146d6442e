using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Core;
using Konsul.Mesh.Raft.Host.Audit;
using Konsul.Mesh.Raft.Host.Storage;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// The Raft-based replicated log, for any cluster size. Three threads communicate by message: the owner loop runs the core, the append loop
/// writes to disk, and the apply loop runs the state machine. A disk or state machine error stops all three permanently.
/// </summary>
public sealed class ConsensusLog : IReplicatedLog
{
    private readonly ConsensusLogOptions _options;
    private readonly RaftStorage _storage;
    private readonly ILoopRunner _runner;
    private readonly ILogger _logger;
    private readonly ProposalTable _proposals;
    private readonly ReadWaiters _waiters;
    private readonly NodeDriver _driver;
    private readonly OwnerLoop _owner;
    private readonly StatusTracker _tracker;
    private readonly SnapshotTaker _snapshots;
    private readonly TaskCompletionSource _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _closing = new();
    private volatile bool _diskFull;
    private LogStoppedException? _failure;
    private int _running = 3;

    /// <summary>False after a normal close.</summary>
    private volatile bool _hasFailed;

    private ConsensusLog(
        ConsensusLogOptions options, RaftStorage storage, IReplicatedStateMachine machine, IPeerLink peers, RandomSource random,
        TimeProvider time, ILogger logger)
    {
        (_options, _storage, _logger) = (options, storage, logger);
        (_runner, _waiters) = (options.Runner, new ReadWaiters(options.Rules));
        _proposals = new ProposalTable(random.Origin, options.MaxQueued, options.MaxQueuedBytes);
        var node = new RaftNode(options.Tune(new RaftOptions
        {
            Id = storage.Identity.NodeId,
            Storage = storage,
            Jitter = random.Jitter,
            Applied = storage.Snapshot.Index,
            ElectionTicks = options.ElectionTicks,
            AsyncStorageWrites = true,
            ForwardProposals = false,
            ReadEpoch = random.ReadEpoch,
            MaxUncommittedBytes = (ulong)options.MaxQueuedBytes,

            // The header does not count against the caller's limit.
            MaxProposalBytes = options.MaxProposalBytes + CommandHeader.Size,
            Trace = new LoggedTrace(logger),
        }));
        var effects = new NodeEffects(this, peers, new LeadershipRecorder(options.Metrics, time));
        var timing = options.Timing with { FailoverLimitTicks = Math.Max(options.Timing.FailoverLimitTicks, 2 * options.ElectionTicks) };
        _driver = new NodeDriver(node, effects, _proposals, _waiters, timing, random.Jitter, options.Rules);
        _tracker = new StatusTracker(_driver, storage, options.Tick * options.Timing.StallTicks, time);
        _snapshots = new SnapshotTaker(this, options, storage, machine, time, logger);
        Installer = new SnapshotInstaller(this, options, storage, machine, time);
        Forwarder = new ProposalForwarder(this, options, storage, peers, time);
        Membership = new MembershipChanger(this, time);
        Room = new ClusterRoom(this, peers, time);
        AppendLoop = new AppendLoop(storage, new AppendHost(this, options, peers), logger, options.Rules)
        {
            Reclaimer = storage.HasReserve ? new SpaceReclaimer(storage, _snapshots.SnapshotAt, Room.SetOwn, time, logger) : null,
        };
        ApplyLoop = new ApplyLoop(
            machine, _proposals, _waiters, new ApplyHost(this, _tracker, _snapshots, options), storage.Snapshot, options.Rules);
        _owner = new OwnerLoop(_driver, _tracker, options, time);
    }

    public event Action<LogStatus>? LeadershipChanged;

    public LogStatus Status
    {
        get
        {
            var (status, stored, applied) = (_tracker.Status, _storage.Status, _waiters.Applied);
            return status with
            {
                CommitIndex = Math.Max(status.CommitIndex, applied),
                FirstIndex = stored.FirstIndex,
                LastIndex = stored.LastIndex,
                SnapshotIndex = stored.SnapshotIndex,
                LogBytes = stored.LogBytes,
                Segments = stored.Segments,
                Syncs = stored.Syncs,
                OldestLogAge = stored.OldestLogAge,
                SnapshotBytes = stored.SnapshotBytes,
                AppliedIndex = applied,
                Queued = _proposals.Count,
                Queues = new() { Owner = _owner.Waiting, Append = AppendLoop.Waiting, Apply = ApplyLoop.Waiting, Reads = _waiters.Count },
                DiskFull = _diskFull,
                Room = Room.Own,
                SinceLeaderContact = _tracker.SinceLeaderContact(status),
            };
        }
    }

    public ConsensusStatus Consensus => _tracker.Consensus;

    public Task Completion => _completion.Task;

    /// <summary>The id of this server in consensus.</summary>
    public ulong NodeId => _storage.Identity.NodeId;

    /// <summary>The leader's ID, or 0. More current than <see cref="Consensus"/>.</summary>
    internal ulong Leader => _tracker.Leader;

    /// <summary>Why it has stopped; null while it runs.</summary>
    internal LogStoppedException? Failure => Volatile.Read(ref _failure);

    /// <summary>Belongs to the owner's loop.</summary>
    internal NodeDriver Driver => _driver;

    internal AppendLoop AppendLoop { get; }

    internal ApplyLoop ApplyLoop { get; }

    internal SnapshotInstaller Installer { get; }

    internal ProposalForwarder Forwarder { get; }

    internal ClusterRoom Room { get; }

    internal MembershipChanger Membership { get; }

    internal CancellationToken Closing => _closing.Token;

    internal bool IsClosing => _closing.IsCancellationRequested;

    internal bool IsDiskFull => _diskFull;

    /// <summary>Recovers the durable state and starts the log. Takes ownership of the storage.</summary>
    /// <exception cref="LogDamagedException">The newest snapshot is corrupt.</exception>
    internal static ConsensusLog Start(
        ConsensusLogOptions options, RaftStorage storage, IReplicatedStateMachine machine, IPeerLink peers, RandomSource random,
        TimeProvider time, ILogger logger)
    {
        try
        {
            using (var snapshot = storage.OpenSnapshot())
            {
                if (snapshot is not null)
                {
                    using var state = snapshot.OpenState();
                    machine.Restore(state);
                }
            }

            var log = new ConsensusLog(options, storage, machine, peers, random, time, logger);
            log.StartLoops();
            return log;
        }
        catch
        {
            storage.Dispose();
            throw;
        }
    }

    public void RequireRoom(DiskRoom write)
    {
        if (!Room.HasRoomFor(write))
        {
            throw new ProposalRefusedException(
                ProposalRefusal.DiskFull,
                "The disk that holds the Raft log is full. Deletions still work: delete and purge keys, or free space.");
        }
    }

    public ValueTask<Committed> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromCanceled<Committed>(cancellationToken);
        }

        if (command.Length > _options.MaxProposalBytes)
        {
            return ValueTask.FromException<Committed>(new ProposalRefusedException(
                ProposalRefusal.TooLarge, $"The command is too large: {command.Length} bytes, the limit is {_options.MaxProposalBytes}."));
        }

        if (_diskFull && _tracker.Status.Role == LogRole.Leader)
        {
            return ValueTask.FromException<Committed>(StorageMonitor.RefusalFor(LogFault.DiskFull));
        }

        try
        {
            var proposal = _proposals.Add(command.Span);
            Post(() => _driver.Propose(proposal));
            return new ValueTask<Committed>(proposal.Task.WaitAsync(cancellationToken));
        }
        catch (Exception e) when (e is ProposalRefusedException or LogStoppedException)
        {
            return ValueTask.FromException<Committed>(e);
        }
    }

    public ValueTask<ulong> ReadBarrierAsync(CancellationToken cancellationToken = default)
    {
        var reader = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!Post(() => _driver.Read(reader)))
        {
            return ValueTask.FromException<ulong>(Ended());
        }

        return new ValueTask<ulong>(reader.Task.WaitAsync(cancellationToken));
    }

    public Task SnapshotAsync(CancellationToken cancellationToken = default)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!ApplyLoop.Post(loop => _snapshots.RequestSnapshot(loop, done)))
        {
            done.TrySetException(Ended());
        }

        return done.Task.WaitAsync(cancellationToken);
    }

    public Task TransferLeadershipAsync(ulong target, CancellationToken cancellationToken = default) =>
        Membership.TransferLeadershipAsync(target, cancellationToken);

    public Task RemoveAsync(ulong id, CancellationToken cancellationToken = default) => Membership.RemoveAsync(id, cancellationToken);

    public Task ReplaceAsync(ulong id, ulong with, CancellationToken cancellationToken = default) =>
        Membership.ReplaceAsync(id, with, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        Close();
        await _completion.Task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _closing.Dispose();
    }

    /// <summary>Starts shutdown without waiting for it.</summary>
    internal void Close() => Stop(null);

    /// <summary>The queue length.</summary>
    internal int WaitingFor(LogLoop loop) => loop switch
    {
        LogLoop.Owner => _owner.Waiting,
        LogLoop.Append => AppendLoop.Waiting,
        _ => ApplyLoop.Waiting,
    };

    internal TimeSpan UntilDeadline() => _owner.UntilDeadline();

    /// <summary>Handles a message whose sender has been verified.</summary>
    internal void OnMessage(Message message)
    {
        _tracker.RecordContact(message);
        if (message.Type != MessageType.Snap)
        {
            Post(() => _driver.Receive(message));
            return;
        }

        Post(() =>
        {
            _driver.Receive(message);
            _driver.Pump();
            Installer.ForgetUnclaimed();
        });
    }

    /// <summary>Returns recent and current state digests.</summary>
    internal async Task<CheckpointReport> ReportAsync(CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<CheckpointReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!ApplyLoop.Post(loop => done.TrySetResult(loop.Report())))
        {
            throw Ended();
        }

        // Posted work may never run if the loop fails.
        await Task.WhenAny(done.Task, _completion.Task).WaitAsync(cancellationToken);
        return done.Task.IsCompleted ? await done.Task : throw Ended();
    }

    /// <summary>Stops the log for good, for the given reason.</summary>
    internal void Fence(string reason) => Stop(new LogStoppedException(reason));

    /// <summary>
    /// An authenticated peer reports that this server was removed. Neither its own log nor silence stops a removed server: peers may need
    /// its vote until they learn that the removal is committed (etcd #12359).
    /// </summary>
    internal void OnRemoved() => Stop(RemovedServer.Stopped(NodeId));

    internal void OnUnreachable(ulong node) => Post(() => _driver.Unreachable(node));

    internal void OnConnectionLost(ulong node) => Post(() => _driver.ConnectionLost(node));

    internal void OnSnapshotStatus(ulong node, bool succeeded) => Post(() => _driver.SnapshotSent(node, succeeded));

    /// <summary>Runs something on the owner's loop.</summary>
    /// <returns>False when the log is closed.</returns>
    internal bool OnOwner(Action<NodeDriver> work) => Post(() => work(_driver));

    internal bool Post(Action work) => _owner.Post(work);

    internal LogStoppedException Ended() => Volatile.Read(ref _failure) ?? new LogStoppedException("The log is closed.");

    internal void DiskFull(bool isFull)
    {
        // The flag is set first and cleared last, so that the driver refuses no write while the status shows free space.
        _diskFull |= isFull;
        Post(() => _driver.SetDiskFull(isFull));
        _diskFull = isFull;
    }

    internal void Stop(LogStoppedException? failure)
    {
        if (Interlocked.CompareExchange(ref _failure, failure ?? new LogStoppedException("The log is closed."), null) is null)
        {
            if (failure is not null)
            {
                _hasFailed = true;
                _logger.LogCritical("{Message}", failure.Message);
            }

            _closing.Cancel();
        }

        _owner.Close();
        AppendLoop.Close();
        ApplyLoop.Close();
        _proposals.Close(_failure);
        _waiters.FailAll(_failure);
    }

    private void StartLoops()
    {
        // Receiving or reading can also hit a disk failure, and there may be no later write to detect it.
        _storage.OnFailure = Stop;
        _runner.Loop(LogLoop.Owner, mayWait => Guard(_owner.TakeTurn, mayWait));
        _runner.Loop(LogLoop.Append, mayWait => Guard(AppendLoop.TakeTurn, mayWait));
        _runner.Loop(LogLoop.Apply, mayWait => Guard(ApplyLoop.TakeTurn, mayWait));
        if (_driver.Members.Voters is [var only] && only == NodeId)
        {
            Post(_driver.Campaign);
        }
    }

    /// <summary>Runs one loop iteration. If the loop fails or exits, stops the others.</summary>
    private bool Guard(Func<bool, bool> turn, bool mayWait)
    {
        try
        {
            if (turn(mayWait))
            {
                return true;
            }

            Stop(null);
        }
        catch (Exception e)
        {
            Stop(e as LogStoppedException ?? new LogStoppedException($"The Raft log stopped; restart the server: {e.Message}", e));
        }

        if (Interlocked.Decrement(ref _running) == 0)
        {
            Finish();
        }

        return false;
    }

    /// <summary>Runs on the last of the three threads to exit.</summary>
    private void Finish()
    {
        _driver.Close(_failure!);
        _storage.Dispose();
        _tracker.PublishStopped(_hasFailed ? _failure!.Message : "");
        LeadershipChanged?.Invoke(_tracker.Status);
        if (_hasFailed)
        {
            _completion.TrySetException(_failure!);
            _ = _completion.Task.Exception;
        }
        else
        {
            _completion.TrySetResult();
        }
    }

    internal void OnLeadershipChanged()
    {
        _tracker.PublishLeadership();
        LeadershipChanged?.Invoke(Status);
    }
}
