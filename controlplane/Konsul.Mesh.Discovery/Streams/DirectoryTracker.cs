using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Directories;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>Keeps one proxy's directory current, by following the change log. Not thread-safe; the stream's loop owns it.</summary>
internal sealed class DirectoryTracker : IDisposable
{
    private const long NoCursor = -1;

    /// <summary>Lets an update go out even while the configuration keeps changing.</summary>
    private const int MaxRounds = 4;

    private readonly StreamContext _context;
    private (OutboundSpec Spec, ReadAccess? Access, UpstreamDefaults? Upstreams)? _inputs;
    private long _cursor = NoCursor;

    /// <summary>The few entries that have remote or unreadable clusters.</summary>
    private ImmutableDictionary<string, SharedEntry> _notable = ImmutableDictionary<string, SharedEntry>.Empty;
    private HashSet<RemoteService> _remote = [];
    private IDisposable? _following;

    public DirectoryTracker(StreamContext context)
    {
        _context = context;
        context.Entries.AddUser();
    }

    /// <summary>Any thread may read this and <see cref="Unreadable"/>.</summary>
    public ServiceDirectory Directory { get; private set; } = ServiceDirectory.Empty;

    public IEnumerable<string> Unreadable => _notable.Values.SelectMany(entry => entry.Unreadable);

    /// <inheritdoc cref="CaptureScope.Searched"/>
    public HashSet<string>? Namespaces { get; private set; }

    public long Cursor => _cursor;

    /// <returns>Whether the proxy's settings or permissions have changed, so that the next update evaluates every service.</returns>
    public bool SetCaller(OutboundSpec spec, ReadAccess? access)
    {
        var view = _context.Store.View;
        var inputs = (spec, access, view.Config.Defaults(spec.Service)?.UpstreamConfig);
        var namespaces = _context.Cache.SearchedNamespaces(view, spec.Service, spec.Options);
        if (_inputs != inputs || !(namespaces == Namespaces || (namespaces is not null && Namespaces?.SetEquals(namespaces) == true)))
            _cursor = NoCursor;

        (_inputs, Namespaces) = (inputs, namespaces);
        return _cursor == NoCursor;
    }

    /// <summary>
    /// One write can move an address between two services, but their changes reach the log one by one. A proxy that saw only the loss would
    /// let calls to the address pass through as plaintext. So after a change of configuration, the log is completed and read again.
    /// </summary>
    public void Update()
    {
        for (var round = 0; round < MaxRounds && ReadLog() && _cursor != NoCursor; round++)
            _context.Entries.CatchUp();
    }

    public void Dispose()
    {
        _following?.Dispose();
        _context.Entries.RemoveUser();
    }

    /// <returns>Whether a service may have lost an address.</returns>
    private bool ReadLog()
    {
        var (spec, access, upstreams) = _inputs!.Value;
        var changed = _context.Entries.Log.Read(ref _cursor, Namespaces);
        if (changed is { Count: 0 })
            return false;

        var before = Directory;
        var callsItself = spec.IsProxyless || spec.IsInProcess || CaptureScope.IsWhole(QualifiedName.NamespaceOf(spec.Service), spec.IsPod);
        var excluded = callsItself ? null : spec.Service;
        var (notable, reads) = (changed is null ? _notable.Clear() : _notable, Memoize(access));
        DirectoryCaller? caller = null;
        var current = Current;
        var changes = (changed ?? AllServices(spec)).Where(service => service != excluded).Select(Evaluate);
        Directory = (changed is null ? ServiceDirectory.Empty : Directory).With(changes, _context.Entries.Shards);
        Follow(notable);
        return changed is null || changed.Any(WasReconfigured);

        bool WasReconfigured(string service) =>
            before.Find(service) is { } old && old.ConfigVersion != Directory.Find(service)?.ConfigVersion;

        (string, DirectoryEntry?) Evaluate(string service)
        {
            var shared = _context.Entries.Get(service, current);
            var isNotable = shared is { Remote.Count: > 0 } or { Unreadable.Length: > 0 };
            notable = isNotable ? notable.SetItem(service, shared!) : notable.IsEmpty ? notable : notable.Remove(service);
            return (service, shared?.Entry);
        }

        DirectoryCaller Current()
        {
            if (_context.Store.View is var view && !ReferenceEquals(view, caller?.View))
            {
                caller = new DirectoryCaller(view, spec, reads, _context.Cache);
                _cursor = caller.Upstreams == upstreams ? _cursor : NoCursor;
            }

            return caller!;
        }
    }

    private static ReadAccess? Memoize(ReadAccess? access)
    {
        (string? Name, bool Reads) last = default;
        return access is null ? null : access with { Namespace = ns => (last.Name == ns ? last : last = (ns, access.Namespace(ns))).Reads };
    }

    private IEnumerable<string> AllServices(OutboundSpec spec)
    {
        var view = _context.Store.View;
        var members = _context.Cache.MeshServices(view).Where(services => IsSearched(services.Key)).SelectMany(services => services)
            .Concat(view.Peerings.ImportedNames);
        return spec.ListsAbsent
            ? members.Union(_context.Entries.Absent.Candidates(view).Where(service => IsSearched(QualifiedName.NamespaceOf(service))))
            : members;

        bool IsSearched(string ns) => Namespaces?.Contains(ns) != false;
    }

    private void Follow(ImmutableDictionary<string, SharedEntry> notable)
    {
        if (notable != _notable && notable.Values.SelectMany(entry => entry.Remote).ToHashSet() is var remote && !remote.SetEquals(_remote))
        {
            using var before = _following;
            (_remote, _following) = (remote, _context.Remote.Follow(remote));
        }

        _notable = notable;
    }
}
