using System.Collections.Concurrent;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.Directories;

namespace Konsul.Mesh.Discovery.Directories;

/// <summary>
/// The directory entries that a server's streams share. Each is translated once and watches its own inputs. When they change it, it is
/// dropped and its service is appended to the <see cref="Log"/>. Thread-safe.
/// </summary>
internal sealed class EntryCache(StateStore store, ResourceCache cache, IRemoteServices remote, TimeProvider time)
{
    /// <summary>Held to add and drop entries, but never by the thread that applies commands.</summary>
    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<(string Service, int Profile), Watched[]> _entries = new();
    private readonly ConcurrentQueue<string> _joined = new();
    private int _isRestored;
    private int _isSweepQueued;
    private int _users;
    private ulong? _caughtUpTo;

    public ChangeLog Log { get; } = new();

    public AbsentServices Absent { get; } = new(time);

    public ShardPool Shards { get; } = new();

    /// <summary>The number of streams with a directory.</summary>
    public int Users => Volatile.Read(ref _users);

    public void AddUser()
    {
        lock (_lock)
            _users++;
    }

    public void RemoveUser()
    {
        lock (_lock)
        {
            if (--_users == 0)
                Clear();
        }
    }

    /// <param name="current">The caller in the newest view, which must not be older than an entry that it is compared with.</param>
    /// <returns>Null if the service is not in the mesh.</returns>
    public SharedEntry? Get(string service, Func<DirectoryCaller> current)
    {
        if (Find(service, current) is { } known)
            return known;

        lock (_lock)
            return Find(service, current) ?? Translate(service, current);
    }

    /// <summary>A service that joins the mesh has no entry yet that would watch it.</summary>
    public void Publish(StateChange change)
    {
        foreach (var (kind, service) in change.Topics)
        {
            var isMembership = kind is TopicKind.Connect or TopicKind.Chain or PeeringTopics.ImportKind;
            var isDeclaration = kind is TopicKind.IntentionsFor or TopicKind.Chain or TopicKind.Service;
            if ((isMembership && NoteMembership(change, service)) || (isDeclaration && IsNewlyDeclared(change, service)))
                _joined.Enqueue(service);
        }

        if (change.Restored)
            Volatile.Write(ref _isRestored, 1);
        if (change.Restored || !_joined.IsEmpty)
            QueueSweep();
    }

    /// <summary>Runs a queued sweep now, or waits for the one in progress.</summary>
    public void Flush()
    {
        lock (_lock)
        {
            if (Volatile.Read(ref _isSweepQueued) == 1)
                Sweep();
        }
    }

    /// <summary>Returns once the <see cref="Log"/> has every change that any entry so far can reflect.</summary>
    public void CatchUp()
    {
        var index = store.AnnouncedView.Index;
        lock (_lock)
        {
            if (index == _caughtUpTo)
                return;

            Sweep();
            _caughtUpTo = index;
        }
    }

    /// <summary>Logs the entries that are stale by now.</summary>
    private void Sweep()
    {
        lock (_lock)
        {
            Interlocked.Exchange(ref _isSweepQueued, 0);
            if (Interlocked.Exchange(ref _isRestored, 0) == 1)
                Clear();

            foreach (var service in Absent.Expire())
                store.Touch(Topic.Connect(service));

            List<DirectoryChange> changes = [];
            while (_joined.TryDequeue(out var service))
                changes.Add(new DirectoryChange(service, MayEnterScope: true));

            foreach (var (key, variants) in _entries)
            {
                if (!Array.Exists(variants, v => v.Watch.HasFired) || Array.FindAll(variants, IsStale) is not [_, ..] stale)
                    continue;

                if (stale.Length == variants.Length)
                    _entries.TryRemove(key, out _);
                else
                    _entries[key] = [.. variants.Except(stale)];

                Array.ForEach(stale, v => v.Watch.Dispose());
                changes.Add(new DirectoryChange(key.Service, Array.Exists(stale, v => v.Shared.Entry is null)));
            }

            Log.Append([.. changes.Distinct()]);
        }
    }

    private static bool IsMember(StateView view, string service) =>
        (VirtualServices.Contains(view, service) && QualifiedName.Check(service) is null) || view.Peerings.Import(service) is not null;

    private static bool IsNewlyDeclared(StateChange change, string service) =>
        AbsentServices.IsDeclared(change.After, service) && !AbsentServices.IsDeclared(change.Before, service);

    /// <returns>Whether the service has joined the mesh, or has left it and is now absent.</returns>
    private bool NoteMembership(StateChange change, string service)
    {
        var hasLostLastProxy = change.Before.Catalog.IsMeshService(service) && !change.After.Catalog.IsMeshService(service);
        if (hasLostLastProxy)
            Absent.RecordDeparture(service);

        return hasLostLastProxy || (!IsMember(change.Before, service) && IsMember(change.After, service));
    }

    private bool IsListed(StateView view, string service, bool listsAbsent) =>
        IsMember(view, service) || (listsAbsent && Absent.Contains(view, service));

    private SharedEntry? Find(string service, Func<DirectoryCaller> current)
    {
        foreach (var variant in _entries.GetValueOrDefault((service, current().ProfileHash), []))
        {
            if (variant.Shared.HoldsFor(current()))
                return variant.Shared;
        }

        return null;
    }

    /// <summary>Repeats with the watch armed if the state changed before it was.</summary>
    private SharedEntry? Translate(string service, Func<DirectoryCaller> current)
    {
        Watched? watched = null;
        while (true)
        {
            var (caller, remoteView, topics) = (current(), remote.View, new HashSet<Topic>());
            if (caller.View.Ca is null || !IsListed(caller.View, service, caller.Spec.ListsAbsent))
            {
                watched?.Watch.Dispose();
                return null;
            }

            var shared = new SharedEntry(service, caller, cache, remoteView, topics);
            var wasArmed = watched is not null && topics.SetEquals(watched.Topics);
            if (!wasArmed)
                watched?.Watch.Dispose();

            watched = new Watched(service, shared, [.. topics], wasArmed ? watched!.Watch : Arm(topics));
            if (wasArmed || (ReferenceEquals(caller.View, store.View) && remoteView.IsSameAs(remote.View)))
            {
                var key = (service, caller.ProfileHash);
                _entries[key] = [.. _entries.GetValueOrDefault(key, []), watched];
                return shared;
            }
        }
    }

    private bool IsStale(Watched variant)
    {
        if (!variant.Watch.HasFired)
            return false;

        variant.Watch.Dispose();
        variant.Watch = Arm(variant.Topics);
        var view = store.View;
        return view.Ca is null || !IsListed(view, variant.Service, variant.Shared.ListsAbsent)
            || !variant.Shared.IsUnchangedIn(view, cache, remote.View, variant.Topics);
    }

    private StateWatch Arm(IEnumerable<Topic> topics)
    {
        var watch = store.Watch(topics);
        watch.Fired.GetAwaiter().UnsafeOnCompleted(QueueSweep);
        return watch;
    }

    private void QueueSweep()
    {
        if (Interlocked.Exchange(ref _isSweepQueued, 1) == 0)
            ThreadPool.UnsafeQueueUserWorkItem(static entries => entries.Sweep(), this, preferLocal: false);
    }

    private void Clear()
    {
        foreach (var variant in _entries.SelectMany(entry => entry.Value))
            variant.Watch.Dispose();

        _entries.Clear();
        _caughtUpTo = null;
        Log.Reset();
    }

    private sealed class Watched(string service, SharedEntry shared, Topic[] topics, StateWatch watch)
    {
        public string Service => service;

        public SharedEntry Shared => shared;

        public Topic[] Topics => topics;

        public StateWatch Watch { get; set; } = watch;
    }
}
