using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Discovery.Directories;

/// <summary>
/// The services of the mesh that have no instance now. An app with the library asks DNS for a name that its directory lacks, and would
/// send the call there in plaintext. So its directory lists these services too, and their calls get 503. Thread-safe.
/// </summary>
/// <remarks>
/// The catalog forgets a service with its last instance. What remains is an intention or a service-defaults entry with its name, or this
/// server's memory of its departure. That memory is not replicated, so it costs no write and a restart loses it.
/// </remarks>
internal sealed class AbsentServices(TimeProvider time)
{
    internal const int MaxDeparted = 1024;

    internal static readonly TimeSpan Retention = TimeSpan.FromDays(1);

    private readonly Lock _lock = new();

    /// <summary>When each service left, oldest first.</summary>
    private readonly OrderedDictionary<string, long> _departed = new(StringComparer.Ordinal);

    /// <summary>The topics on which <see cref="Contains"/> depends.</summary>
    public static Topic[] TopicsOf(string service) =>
        [Topic.Connect(service), Topic.Service(service), Topic.Chain(service), Topic.IntentionsFor(service)];

    /// <summary>A service that is registered without a proxy is outside the mesh, even if an intention is ready for it.</summary>
    public static bool IsDeclared(StateView view, string service) =>
        !view.Catalog.HasService(service) && (view.Config.Defaults(service) is not null || view.Intentions.Names(service));

    /// <param name="service">Not in the mesh in this view.</param>
    public bool Contains(StateView view, string service) =>
        (HasDeparted(service) || IsDeclared(view, service))
        && !Intention.IsWildcard(service) && QualifiedName.Check(service) is null && !Destinations.Contains(view, service);

    /// <summary>Includes every absent service, among others.</summary>
    public IEnumerable<string> Candidates(StateView view)
    {
        var withDefaults = view.Config.OfKind(ServiceDefaults.KindWord).Select(entry => entry.Name);
        lock (_lock)
        {
            return view.Intentions.Destinations.Concat(withDefaults).Concat([.. _departed.Keys]);
        }
    }

    public void RecordDeparture(string service)
    {
        lock (_lock)
        {
            _departed.Remove(service);
            _departed.Add(service, time.GetTimestamp());
        }
    }

    /// <returns>The services that left too long ago or exceed the bound, and are now forgotten.</returns>
    public List<string> Expire()
    {
        lock (_lock)
        {
            var excess = _departed.Count - MaxDeparted;
            var expired = _departed.TakeWhile((entry, index) => index < excess || time.GetElapsedTime(entry.Value) > Retention)
                .Select(entry => entry.Key).ToList();
            expired.ForEach(service => _departed.Remove(service));
            return expired;
        }
    }

    private bool HasDeparted(string service)
    {
        lock (_lock)
        {
            return _departed.ContainsKey(service);
        }
    }
}
