using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Snapshots;
using Konsul.Mesh.Raft.Host.Storage;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// The only thread that writes to storage. Batches queued work into one sync, then sends the responses that depend on it.
/// </summary>
internal sealed class AppendLoop
{
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(60);

    /// <summary>The retry interval while the disk is full.</summary>
    private static readonly TimeSpan DiskFullPause = TimeSpan.FromMilliseconds(200);

    private readonly RaftStorage _storage;
    private readonly IAppendHost _host;
    private readonly ILogger _logger;
    private readonly HostRules _rules;
    private readonly Mailbox<AppendWork> _mailbox = new();
    private readonly List<Entry> _entries = [];
    private readonly List<Message> _responses = [];
    private List<AppendWork> _batch = [];
    private HardState? _hardState;
    private bool _diskFull;

    public AppendLoop(RaftStorage storage, IAppendHost host, ILogger logger, HostRules rules) =>
        (_storage, _host, _logger, _rules) = (storage, host, logger, rules);

    /// <summary>Null if the storage keeps no reserve.</summary>
    public SpaceReclaimer? Reclaimer { get; init; }

    /// <summary>The queue length.</summary>
    public int Waiting => _mailbox.Count;

    public void Post(Message message) => _mailbox.Post(new AppendWork(message, null, null));

    /// <summary>
    /// Persists the commit index. Usually nothing waits for this, but a server that forgets a committed membership change may need the vote
    /// of a removed server that no longer exists.
    /// </summary>
    public void Persist(Action done) => _mailbox.Post(new AppendWork(null, null, done));

    /// <summary>Completes when everything that was posted before is durable: what was applied is committed in the storage too.</summary>
    public Task FenceAsync() => PostAsync(new StagedCommit(null));

    /// <summary>Makes a staged snapshot the base of the log.</summary>
    public Task CommitAsync(StagedSnapshot staged) => PostAsync(new StagedCommit(staged));

    public void Close() => _mailbox.Close();

    /// <summary>Writes the queued work. Throws on a disk error.</summary>
    /// <returns>False when it is closed.</returns>
    public bool TakeTurn(bool mayWait)
    {
        Reclaimer?.Review();
        var idle = Reclaimer is { IsShort: true } ? DiskFullPause : Idle;
        if (!_mailbox.Take(ref _batch, mayWait ? idle : TimeSpan.Zero))
        {
            return false;
        }

        foreach (var (message, commit, persisted) in _batch)
        {
            if (message is not null)
            {
                Gather(message);
                continue;
            }

            Flush();
            if (commit is not null)
            {
                CommitOwn(commit);
            }
            else if (persisted is not null)
            {
                RetryWhileDiskFull(() => _storage.Append([], mustSync: _rules.HasFlag(HostRules.PersistMembers)));
                persisted();
            }
        }

        Flush();
        return true;
    }

    private Task PostAsync(StagedCommit commit)
    {
        _mailbox.Post(new AppendWork(null, commit, null));
        return commit.Done.Task;
    }

    private void Gather(Message message)
    {
        if (message.Snapshot is { } snapshot)
        {
            Flush();
            Install(snapshot, HardStateOf(message));
        }

        if (!message.Entries.IsEmpty)
        {
            GatherEntries(message.Entries);
        }

        if (message.Snapshot is null && HardStateOf(message) is { } state)
        {
            _hardState = state;
        }

        _responses.AddRange(message.Responses);
        if (!_rules.HasFlag(HostRules.AnswerAfterWrite))
        {
            SendResponses();
        }
    }

    private void GatherEntries(ImmutableArray<Entry> entries)
    {
        var first = entries[0].Index;
        if (_entries.Count == 0 || first > _entries[^1].Index)
        {
            _entries.AddRange(entries);
        }
        else if (_rules.HasFlag(HostRules.DropUnwrittenConflicts))
        {
            // A newer leader's entries replace conflicting entries that are still unwritten.
            var kept = first <= _entries[0].Index ? 0 : (int)(first - _entries[0].Index);
            _entries.RemoveRange(kept, _entries.Count - kept);
            _entries.AddRange(entries);
        }
        else
        {
            var known = _entries[^1].Index;
            _entries.AddRange(entries.Where(e => e.Index > known));
        }
    }

    private void Flush()
    {
        if (_entries.Count > 0 || _hardState is not null)
        {
            var old = _storage.HardState;
            var next = _hardState ?? old;
            var mustSync = _entries.Count > 0 || next.NeedsSyncAfter(old);
            RetryWhileDiskFull(() => _storage.Append(CollectionsMarshal.AsSpan(_entries), _hardState, mustSync));
            _entries.Clear();
            _hardState = null;
        }

        SendResponses();
    }

    private void SendResponses()
    {
        foreach (var answer in _responses)
        {
            _host.SendResponse(answer);
        }

        _responses.Clear();
    }

    private void Install(Snapshot snapshot, HardState? state)
    {
        var staged = _host.TakeReceived(snapshot)
            ?? throw new LogStoppedException($"Raft accepted a snapshot at index {snapshot.Index} that was never received.");
        RetryWhileDiskFull(() => _storage.CommitSnapshot(staged, _rules.HasFlag(HostRules.SnapshotWithHardState) ? state : null));
        _host.RestoreState();
        _storage.DropObsolete();
    }

    private void CommitOwn(StagedCommit commit)
    {
        try
        {
            if (commit.Staged is not null && _storage.CommitSnapshot(commit.Staged))
            {
                _storage.DropObsolete();
            }

            commit.Done.TrySetResult();
        }
        catch (DiskFullException e)
        {
            _storage.Discard(commit.Staged!);
            commit.Done.TrySetException(e);
        }
    }

    private static HardState? HardStateOf(Message message)
    {
        var state = new HardState(message.Term, message.Vote, message.Commit) { CatchUpTo = new EntryId(message.LogTerm, message.Index) };
        return state.IsEmpty ? null : state;
    }

    /// <summary>Retries until there is space: pending writes can be neither dropped nor acknowledged.</summary>
    private void RetryWhileDiskFull(Action write)
    {
        while (true)
        {
            try
            {
                write();
                if (_diskFull)
                {
                    _diskFull = false;
                    _logger.LogInformation("Disk space is available again; accepting writes");
                    _host.DiskFull(false);
                }

                return;
            }
            catch (DiskFullException e)
            {
                if (!_diskFull)
                {
                    _diskFull = true;
                    _logger.LogError("The disk is full; rejecting writes until space is freed: {Message}", e.Message);
                    _host.DiskFull(true);
                    Reclaimer?.PublishRoom();
                }

                if (!_host.Pause(DiskFullPause))
                {
                    throw new LogStoppedException("The Raft log was closed while the disk was full.", e);
                }
            }
        }
    }

    private readonly record struct AppendWork(Message? Message, StagedCommit? Commit, Action? Persisted);

    private sealed record StagedCommit(StagedSnapshot? Staged)
    {
        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
