using System.Threading.Channels;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>
/// A buffer of recent key changes shared by all watches. Each reads at its own pace and is notified if it falls behind the buffer.
/// Recording starts with the first watch.
/// </summary>
internal sealed class EtcdHistory(ReplicatedState state) : IAsyncDisposable
{
    /// <summary>The buffer is also limited by <see cref="MaxBytes"/>, but always keeps the newest change.</summary>
    private const int MaxChanges = 16 * 1024;

    private const long MaxBytes = 16 * 1024 * 1024;

    /// <summary>Limits queued changes, each of which retains a state view.</summary>
    private const int MaxWaiting = 1024;

    /// <summary>Namespaces whose last compaction is remembered. Dropping one only lets its watches start earlier.</summary>
    private const int MaxCompacted = 4096;

    private readonly Channel<StateChange> _applied = Channel.CreateBounded<StateChange>(new BoundedChannelOptions(MaxWaiting) { SingleReader = true });
    private readonly Lock _gate = new();
    private readonly KeyChange?[] _kept = new KeyChange?[MaxChanges];
    private readonly Dictionary<string, ulong> _compacted = [];
    private TaskCompletionSource _more = NewSignal();
    private Task? _collecting;
    private long _first;
    private long _next;
    private long _bytes;

    /// <summary>All changes after this revision are buffered or were delivered.</summary>
    private ulong _floor;

    private volatile bool _overrun;

    /// <summary>Where a watch begins.</summary>
    /// <param name="ns">Each namespace is compacted separately.</param>
    /// <param name="revision">The first revision to watch; 0 is replaced with the next revision.</param>
    /// <param name="floor">The history starts after this revision.</param>
    /// <returns>The position for <see cref="NextAsync"/>; null if the revision has been compacted.</returns>
    public long? PositionOf(string ns, ref ulong revision, out ulong floor)
    {
        lock (_gate)
        {
            if (_collecting is null)
            {
                state.Changed += OnChanged;
                _floor = state.View.Index;
                _collecting = CollectAsync();
            }

            floor = Math.Max(_floor, _compacted.GetValueOrDefault(ns));
            if (revision == 0)
                revision = state.View.Index + 1;
            if (revision <= floor)
                return null;
            var position = _next;
            while (position > _first && _kept[(position - 1) % MaxChanges]!.Revision >= revision)
                position--;
            return position;
        }
    }

    /// <summary>Waits for the change at a position; null when it is no longer kept.</summary>
    public async ValueTask<KeyChange?> NextAsync(long position, CancellationToken stop)
    {
        while (true)
        {
            Task more;
            lock (_gate)
            {
                if (position < _first)
                    return null;
                if (position < _next)
                    return _kept[position % MaxChanges];
                more = _more.Task;
            }

            await more.WaitAsync(stop);
        }
    }

    /// <summary>Rejects new watches that start at or before this revision. Running watches are unaffected.</summary>
    /// <returns>False if it was already compacted.</returns>
    public bool Forget(string ns, ulong revision)
    {
        lock (_gate)
        {
            if (revision <= _compacted.GetValueOrDefault(ns))
                return false;
            if (_compacted.Count == MaxCompacted)
                _compacted.Clear();
            _compacted[ns] = revision;
            return true;
        }
    }

    public async ValueTask DisposeAsync()
    {
        state.Changed -= OnChanged;
        _applied.Writer.TryComplete();
        if (_collecting is not null)
            await _collecting;
    }

    /// <summary>Runs on the log's apply loop, so it only queues the change.</summary>
    private void OnChanged(StateChange change)
    {
        foreach (var purged in change.Topics.Where(topic => topic.Kind == TopicKind.KvPurged))
            Forget(purged.Key, change.After.Index);
        if ((change.Restored || change.After.Kv.Index != change.Before.Kv.Index || ChangesAccess(change)) && !_applied.Writer.TryWrite(change))
            _overrun = true;
    }

    /// <summary>ACL changes are recorded without entries, so that every watch reauthorizes.</summary>
    private static bool ChangesAccess(StateChange change) => change.Topics.Any(AclTopics.All.Contains);

    /// <summary>Holds no change while it waits, because a change holds the state from before it.</summary>
    private async Task CollectAsync()
    {
        while (await _applied.Reader.WaitToReadAsync())
            CollectNext();
    }

    private void CollectNext()
    {
        if (!_applied.Reader.TryRead(out var change))
            return;

        var keys = change.Topics.Where(t => t.Kind == TopicKind.KvKey)
            .Select(t => (Before: change.Before.Kv.Get(t.Key), After: change.After.Kv.Get(t.Key)))
            .Where(e => e.Before?.ModifyIndex != e.After?.ModifyIndex)
            .OrderBy(e => (e.After ?? e.Before)!.Key, StringComparer.Ordinal);
        var told = new KeyChange(change.After.Index, [.. keys]);
        TaskCompletionSource more;
        lock (_gate)
        {
            if (change.Restored || _overrun)
                Reset();
            else if (told.Entries.Length > 0 || ChangesAccess(change))
                Keep(told);

            (more, _more) = (_more, NewSignal());
        }

        more.TrySetResult();
    }

    /// <summary>Invalidates every watch's position, because changes were missed.</summary>
    private void Reset()
    {
        _overrun = false;
        Array.Clear(_kept);
        _first = ++_next;
        (_bytes, _floor) = (0, state.View.Index);
    }

    private void Keep(KeyChange change)
    {
        while (_next > _first && (_next - _first == MaxChanges || _bytes + change.Size > MaxBytes))
        {
            ref var oldest = ref _kept[_first++ % MaxChanges];
            (_bytes, _floor) = (_bytes - oldest!.Size, Math.Max(_floor, oldest.Revision));
            oldest = null;
        }

        _kept[_next++ % MaxChanges] = change;
        _bytes += change.Size;
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
