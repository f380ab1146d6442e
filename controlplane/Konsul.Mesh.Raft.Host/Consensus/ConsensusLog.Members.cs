using System.Collections.Concurrent;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Audit;
using Konsul.Mesh.Raft.Host.Peers.Calls;
using Konsul.Mesh.Raft.Membership;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Peer messages, forwarding and membership changes.</summary>
public sealed partial class ConsensusLog
{
    private static readonly TimeSpan ForwardTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(10);

    public ConsensusStatus Consensus => Volatile.Read(ref _consensus) ?? new ConsensusStatus { Self = NodeId };

    private readonly ConcurrentDictionary<ulong, long> _contacts = new();
    private ulong _configurationIndex;
    private ConsensusStatus? _consensus;

    /// <summary>Handles a message whose sender has been verified.</summary>
    internal void OnMessage(Message message)
    {
        var now = _time.GetTimestamp();
        _contacts[message.From] = now;
        if (message.From == Volatile.Read(ref _leaderId))
        {
            Volatile.Write(ref _leaderHeard, now);
        }

        if (message.Type != MessageType.Snap)
        {
            Post(() => _driver.Receive(message));
            return;
        }

        Post(() =>
        {
            _driver.Receive(message);
            _driver.Pump();
            ForgetUnclaimed();
        });
    }

    /// <summary>Publishes membership and, on the leader, replication progress. Runs on the owner loop several times a second.</summary>
    private void PublishConsensus()
    {
        var (status, now) = (_driver.Status(), _time.GetTimestamp());
        var members = status.Members;
        var ids = members.Voters.Union(members.VotersOutgoing).Union(members.Learners).Union(members.LearnersNext).Order();
        _consensus = new ConsensusStatus
        {
            Self = NodeId,
            Leader = status.SoftState.Leader,
            Term = status.HardState.Term,
            ConfigurationIndex = _configurationIndex,
            Members = [.. ids.Select(id => Describe(id, status, now))],
        };
    }

    private MemberStatus Describe(ulong id, RaftStatus status, long now)
    {
        var progress = status.Progress.FirstOrDefault(p => p.Id == id);
        var match = id == NodeId ? _storage.LastIndex : progress.Match;
        if (_storage.TryGetTerm(match, out var term) != LogRead.Ok && match > _storage.LastIndex)
        {
            // A follower's disk was faster than this leader's, which appends in its own term only.
            term = status.HardState.Term;
        }

        return new MemberStatus(id, status.Members.Voters.Contains(id))
        {
            IsLeader = id == status.SoftState.Leader,
            LastIndex = match,
            LastTerm = term,
            SinceContact = id == NodeId ? TimeSpan.Zero : _contacts.TryGetValue(id, out var heard) ? _time.GetElapsedTime(heard, now) : null,
        };
    }

    /// <summary>Returns recent and current state digests.</summary>
    internal async Task<CheckpointReport> ReportAsync(CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<CheckpointReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_apply.Post(loop => done.TrySetResult(loop.Report())))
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

    /// <summary>Handles commands forwarded by a follower.</summary>
    internal Task<ReadOnlyMemory<byte>> OnForwardAsync(ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        var answered = new TaskCompletionSource<ReadOnlyMemory<byte>>(TaskCreationOptions.RunContinuationsAsynchronously);
        OnForward(body, outcome => answered.TrySetResult(new[] { (byte)outcome }));
        return answered.Task.WaitAsync(cancellationToken);
    }

    /// <summary>JIT-compiles the forwarding path by forwarding an empty batch without a term, which changes nothing.</summary>
    internal async Task WarmUpForwardingAsync()
    {
        try
        {
            await OnForwardAsync(ForwardCodec.Encode(0, []), _closing.Token);
            await Task.WhenAll(_storage.Members.Voters.Where(id => id != NodeId).Select(id => ForwardAsync(id, 0, [])));
        }
        catch (Exception e) when (e is LogStoppedException or OperationCanceledException or ObjectDisposedException)
        {
            // Shutting down.
        }
    }

    /// <param name="body">Encoded by <see cref="ForwardCodec"/>.</param>
    /// <param name="answer">Called on the owner's loop, or at once.</param>
    /// <exception cref="PeerCallException">The body is malformed.</exception>
    /// <exception cref="LogStoppedException">The log is closed.</exception>
    internal void OnForward(ReadOnlyMemory<byte> body, Action<ForwardOutcome> answer)
    {
        if (!ForwardCodec.TryDecode(body.Span, out var term, out var entries))
        {
            throw new PeerCallException(PeerCallError.Failed, "The forwarded commands are malformed.");
        }

        if (_diskFull)
        {
            answer(ForwardOutcome.Overloaded);
        }
        else if (!Post(() => answer(_driver.TakeForwarded(term, entries))))
        {
            throw Ended();
        }
    }

    /// <summary>Runs something on the owner's loop.</summary>
    /// <returns>False when the log is closed.</returns>
    internal bool OnOwner(Action<NodeDriver> work) => Post(() => work(_driver));

    public Task TransferLeadershipAsync(ulong target, CancellationToken cancellationToken = default)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return TransferredAsync(ChangeAsync(done, () => _driver.Transfer(target, done), cancellationToken), cancellationToken);
    }

    /// <summary>Completes once the new leader is visible to callers.</summary>
    private async Task TransferredAsync(Task transfer, CancellationToken cancellationToken)
    {
        await transfer;
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Post(seen.SetResult))
        {
            await seen.Task.WaitAsync(cancellationToken);
        }
    }

    public Task RemoveAsync(ulong id, CancellationToken cancellationToken = default) =>
        ChangeMembersAsync(ConfChangeType.Remove, id, m => !m.Voters.Contains(id) && !m.Learners.Contains(id), cancellationToken);

    public Task ReplaceAsync(ulong id, ulong with, CancellationToken cancellationToken = default) => ChangeMembersAsync(
        new ConfChange { Steps = [new(ConfChangeType.AddVoter, with), new(ConfChangeType.Remove, id)] },
        m => m.Voters.Contains(with) && !m.Voters.Contains(id) && !m.Learners.Contains(id) && !m.IsJoint,
        cancellationToken);

    /// <summary>Adds a learner, which votes only after <see cref="PromoteAsync"/>.</summary>
    internal Task AddLearnerAsync(ulong id, CancellationToken cancellationToken) =>
        ChangeMembersAsync(ConfChangeType.AddLearner, id, m => m.Voters.Contains(id) || m.Learners.Contains(id), cancellationToken);

    internal Task PromoteAsync(ulong id, CancellationToken cancellationToken) =>
        ChangeMembersAsync(ConfChangeType.AddVoter, id, m => m.Voters.Contains(id), cancellationToken);

    private Task ChangeMembersAsync(ConfChangeType type, ulong id, Predicate<ConfState> reached, CancellationToken cancellationToken) =>
        ChangeMembersAsync(ConfChange.Of(type, id), reached, cancellationToken);

    private Task ChangeMembersAsync(ConfChange change, Predicate<ConfState> reached, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return ChangeAsync(done, () => _driver.Change(change, reached, done), cancellationToken);
    }

    private async Task ChangeAsync(TaskCompletionSource done, Action start, CancellationToken cancellationToken)
    {
        if (!Post(start))
        {
            throw Ended();
        }

        try
        {
            await done.Task.WaitAsync(ChangeTimeout, _time, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw new ConsensusRefusedException("Timed out waiting for the change to commit; it may still take effect.");
        }
    }

    private async Task ForwardAsync(ulong leader, ulong term, IReadOnlyList<PendingProposal> proposals)
    {
        var outcome = ForwardOutcome.Unknown;
        try
        {
            using var limit = new CancellationTokenSource(ForwardTimeout, _time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _closing.Token);
            var answer = await _peers.CallAsync(leader, CallKind.Forward, ForwardCodec.Encode(term, proposals), either.Token);
            outcome = answer.Length == 1 ? (ForwardOutcome)answer.Span[0] : ForwardOutcome.Unknown;
        }
        catch (PeerCallException e) when (!e.MayHaveRun)
        {
            outcome = ForwardOutcome.NotLeader;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The outcome is known only once entries are applied.
        }

        _options.Metrics?.Forwarded(outcome, proposals.Count);
        Post(() => _driver.Forwarded(term, proposals, outcome));
    }
}
