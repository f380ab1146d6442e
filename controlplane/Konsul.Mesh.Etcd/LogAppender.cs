using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Configuration;
using Konsul.Mesh.Etcd.Leadership;
using Konsul.Mesh.Log;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd;

/// <summary>
/// Appends proposals to etcd, one batch at a time, and completes them as batches are applied. Only <see cref="ProposeAsync"/> and
/// <see cref="Queued"/> may be used outside the owner loop.
/// </summary>
internal sealed class LogAppender(
    WorkQueue loop, EtcdLogOptions options, BatchStore store, Replica replica, LeaseSession session, Snapshotter snapshots,
    TimeProvider time, ILogger logger)
{
    /// <summary>How long after another server's batch this server keeps yielding between appends.</summary>
    private static readonly TimeSpan SharedFor = TimeSpan.FromSeconds(1);

    private readonly Guid _writer = Guid.NewGuid();
    private readonly List<Proposal> _waiting = [];
    private InFlight? _inFlight;
    private int _maxBatchBytes;
    private ulong _sequence;
    private int _queued;
    private long _queuedBytes;
    private bool _closing;
    private bool _yielding;
    private long? _lastForeign;

    public int Queued => Volatile.Read(ref _queued);

    public long Appends { get; private set; }

    /// <summary>Whether etcd's space quota is exceeded, as the last write or probe found.</summary>
    public bool DiskFull { get; set; }

    /// <summary>The first index of the newest batch seen.</summary>
    public ulong Highest { get; private set; }

    /// <summary>A batch was seen that cannot be applied before others.</summary>
    public bool IsBehind => Highest >= replica.Next;

    /// <summary>Closing, and every proposal has completed or timed out.</summary>
    public bool IsDone => _closing && _waiting.Count == 0 && _inFlight?.Proposals.TrueForAll(p => p.Task.IsCompleted) is not false;

    private int MaxBatchBytes => _maxBatchBytes == 0 ? options.MaxBatchBytes : _maxBatchBytes;

    public ValueTask<Committed> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromCanceled<Committed>(cancellationToken);
        }

        if (command.Length > options.MaxProposalBytes)
        {
            return Refuse(ProposalRefusal.TooLarge,
                $"The command is too large: {command.Length} bytes, the limit is {options.MaxProposalBytes}.");
        }

        var waiting = Interlocked.Increment(ref _queued);
        var bytes = Interlocked.Add(ref _queuedBytes, command.Length);
        if (waiting > options.MaxQueued || bytes > options.MaxQueuedBytes)
        {
            Release(command.Length);
            return Refuse(
                ProposalRefusal.Overloaded,
                $"Overloaded: {waiting - 1} commands ({bytes - command.Length} bytes) are waiting to be written. Try again later.");
        }

        var proposal = new Proposal(command.ToArray(), time.GetTimestamp());
        if (!loop.Post(() => _waiting.Add(proposal)))
        {
            Release(command.Length);
            return loop.Failure is { } failure
                ? ValueTask.FromException<Committed>(failure)
                : Refuse(ProposalRefusal.Unavailable, "The log is shutting down.");
        }

        return new ValueTask<Committed>(proposal.Task.WaitAsync(cancellationToken));
    }

    public void StartAppend()
    {
        if (_inFlight is not null || _waiting.Count == 0 || IsBehind || _yielding)
        {
            return;
        }

        var (count, bytes) = (0, 0);
        do
        {
            bytes += _waiting[count++].Command.Length;
        }
        while (count < _waiting.Count && count < options.MaxBatchEntries && bytes + _waiting[count].Command.Length <= MaxBatchBytes);

        var proposals = _waiting.GetRange(0, count);
        _waiting.RemoveRange(0, count);
        var first = replica.Next;
        var commands = proposals.ConvertAll(p => p.Command);
        var value = BatchCodec.Encode(_writer, ++_sequence, first, commands, replica.Chain);
        var batch = BatchCodec.Decode(value, "(local batch)");
        var inFlight = _inFlight = new InFlight(batch, proposals, time.GetTimestamp());
        var lastBatch = replica.LastBatch;
        loop.RunInBackground(
            () => store.AppendAsync(first, lastBatch, value, refused => loop.Post(() => Blocked(inFlight, refused)), loop.Stopping),
            outcome => AppendEnded(inFlight, outcome));
    }

    /// <summary>Applies the batch if it is the next one. Skips an earlier one; a later one shows a gap for a read to fill.</summary>
    public void Offer(Batch batch)
    {
        Highest = Math.Max(Highest, batch.First);
        if (batch.First != replica.Next)
        {
            return;
        }

        var results = replica.Apply(batch);
        snapshots.OnApplied(results.Length, batch.Value.Length);
        if (batch.Writer != _writer)
        {
            _lastForeign = time.GetTimestamp();
        }

        if (_inFlight is not { } own || own.Batch.Writer != batch.Writer || own.Batch.Sequence != batch.Sequence)
        {
            return;
        }

        _inFlight = null;
        var term = (ulong)session.View.Term;
        for (var i = 0; i < results.Length; i++)
        {
            Release(own.Proposals[i].Command.Length);
            own.Proposals[i].Complete(new Committed(batch.First + (ulong)i, term, results[i]));
        }
    }

    public void OnSnapshotInstalled() => _inFlight?.Overtaken = true;

    public void Close() => _closing = true;

    public void FailLate(Func<long?, bool> late, string reason)
    {
        _waiting.RemoveAll(p =>
        {
            if (!late(p.Since))
            {
                return false;
            }

            Release(p.Command.Length);
            p.Fail(new ProposalRefusedException(ProposalRefusal.Unavailable, $"{reason}; the write was not applied."));
            return true;
        });
        foreach (var proposal in _inFlight?.Proposals.Where(p => late(p.Since)) ?? [])
        {
            proposal.Fail(new TimeoutException($"{reason}; the write may or may not take effect."));
        }
    }

    public void FailAll(LogStoppedException failure)
    {
        foreach (var proposal in _waiting.Concat(_inFlight?.Proposals ?? []))
        {
            proposal.Fail(failure);
        }
    }

    private static ValueTask<Committed> Refuse(ProposalRefusal refusal, string message) =>
        ValueTask.FromException<Committed>(new ProposalRefusedException(refusal, message));

    private void Release(int bytes)
    {
        Interlocked.Decrement(ref _queued);
        Interlocked.Add(ref _queuedBytes, -bytes);
    }

    /// <summary>
    /// An earlier attempt may still commit, so the batch stays in flight. Proposals queued behind it cannot be written meanwhile.
    /// </summary>
    private void Blocked(InFlight blocked, AppendOutcome.Refused refused)
    {
        if (_inFlight != blocked || refused.Refusal != ProposalRefusal.DiskFull)
        {
            return;
        }

        NoteFull(refused);
        foreach (var proposal in _waiting)
        {
            Release(proposal.Command.Length);
            proposal.Fail(new ProposalRefusedException(refused.Refusal, refused.Reason));
        }

        _waiting.Clear();
    }

    private void AppendEnded(InFlight ended, AppendOutcome outcome)
    {
        if (outcome is not AppendOutcome.Refused)
        {
            Appends++;
            DiskFull = false;
        }

        Action settle = outcome switch
        {
            AppendOutcome.Appended => () => HandleAppended(ended),
            AppendOutcome.Taken taken => () => HandleConflict(ended, taken),
            AppendOutcome.Refused { Refusal: ProposalRefusal.TooLarge } when ended.Proposals.Count > 1 => () => RetrySmaller(ended),
            AppendOutcome.Refused refused => () => Refuse(ended, refused),
        };
        settle();
    }

    private void HandleAppended(InFlight ended)
    {
        Offer(ended.Batch);
        Forget(ended);
        Yield(time.GetElapsedTime(ended.Since));
    }

    /// <summary>etcd's limit of a request is lower than its default, so batches are smaller from now on.</summary>
    private void RetrySmaller(InFlight ended)
    {
        _maxBatchBytes = Math.Max(1, MaxBatchBytes / 2);
        PutBack(ended);
    }

    /// <summary>
    /// The last writer learns of its success first and would starve the others. Under contention it pauses for as long as its batch took.
    /// </summary>
    private void Yield(TimeSpan took)
    {
        if (_lastForeign is not { } last || time.GetElapsedTime(last) > SharedFor || _closing)
        {
            return;
        }

        _yielding = true;
        var pause = took < SharedFor ? took : SharedFor;
        loop.RunInBackground(
            async () =>
            {
                await Task.Delay(pause, time, loop.Stopping);
                return true;
            },
            _ => _yielding = false);
    }

    /// <summary>Another writer took this index: applies its batches, then retries these commands at the next index.</summary>
    private void HandleConflict(InFlight ended, AppendOutcome.Taken taken)
    {
        foreach (var found in taken.Found)
        {
            Offer(store.Decode(found));
        }

        if (ended.Overtaken)
        {
            Forget(ended);
        }

        if (_inFlight != ended)
        {
            return;
        }

        if (taken.Found.Count == 0 && replica.Next == ended.Batch.First)
        {
            throw new LogStoppedException(
                $"Entry {replica.LastBatch} is missing from etcd, although this server has applied it: etcd was restored from a "
                + $"backup, or its keys were deleted.");
        }

        PutBack(ended);
    }

    /// <summary>Gives up the batch, unless it was applied here; it may be in the log.</summary>
    private void Forget(InFlight ended)
    {
        if (_inFlight != ended)
        {
            return;
        }

        _inFlight = null;
        foreach (var proposal in ended.Proposals)
        {
            Release(proposal.Command.Length);
            proposal.Fail(new TimeoutException(
                "This server fell behind and restored a snapshot; the write may or may not have taken effect."));
        }
    }

    private void PutBack(InFlight ended)
    {
        _inFlight = null;
        _waiting.InsertRange(0, ended.Proposals.Where(p => !p.Task.IsCompleted));
        foreach (var gone in ended.Proposals.Where(p => p.Task.IsCompleted))
        {
            Release(gone.Command.Length);
        }
    }

    private void Refuse(InFlight ended, AppendOutcome.Refused refused)
    {
        if (refused.Refusal == ProposalRefusal.DiskFull)
        {
            NoteFull(refused);
        }

        _inFlight = null;
        foreach (var proposal in ended.Proposals)
        {
            Release(proposal.Command.Length);
            proposal.Fail(new ProposalRefusedException(refused.Refusal, refused.Reason));
        }
    }

    private void NoteFull(AppendOutcome.Refused refused)
    {
        if (!DiskFull)
        {
            logger.LogError("Rejecting writes until space is freed: {Reason}", refused.Reason);
        }

        DiskFull = true;
    }

    private sealed record InFlight(Batch Batch, List<Proposal> Proposals, long Since)
    {
        /// <summary>The state was replaced by a snapshot meanwhile: whether it holds these commands cannot be told.</summary>
        public bool Overtaken { get; set; }
    }
}
