using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>
/// Tells each stream which of its services changed. A <see cref="StateWatch"/> does not say what fired it and must be armed again, which
/// for a sidecar that reaches hundreds of services costs more than the change itself.
/// </summary>
internal sealed class ServiceChanges
{
    private readonly Lock _lock = new();

    /// <summary>By <see cref="Topic.Service"/>, <see cref="Topic.Connect"/> or <see cref="Members"/>.</summary>
    private readonly Dictionary<Topic, HashSet<Subscription>> _subscriptions = [];

    /// <summary>A service of the namespace joined or left the mesh, or gained or lost an identity. Empty means any namespace.</summary>
    public static Topic Members(string ns) => new(TopicKind.Services, ns);

    public void Publish(StateChange change)
    {
        foreach (var topic in change.Topics)
        {
            if (topic.Kind is TopicKind.Service or TopicKind.Connect)
            {
                Notify(topic);
            }
            else if (topic.Kind == TopicKind.Proxy && topic.Key.Split('\0', 2) is [var node, var id])
            {
                NotifyIfOnlyIn(change.After.Catalog, change.Before.Catalog, node, id);
                NotifyIfOnlyIn(change.Before.Catalog, change.After.Catalog, node, id);
            }
        }
    }

    private void NotifyIfOnlyIn(CatalogView catalog, CatalogView other, string node, string id)
    {
        if (catalog.Instance(node, id) is not { } instance || !(instance.Kind == ServiceKind.ConnectProxy || instance.ConnectNative))
        {
            return;
        }

        var service = instance.Proxy?.DestinationServiceName ?? instance.Name;
        var identity = PodRecords.IdentityOf(catalog, instance, service);
        if (!other.ConnectInstances(service).Any(i => PodRecords.IdentityOf(other, i, service) == identity))
        {
            Notify(Members(QualifiedName.NamespaceOf(service)));
            Notify(Members(""));
        }
    }

    private void Notify(Topic topic)
    {
        lock (_lock)
        {
            foreach (var subscription in _subscriptions.GetValueOrDefault(topic) ?? [])
            {
                subscription.Add(topic);
            }
        }
    }

    internal sealed class Subscription(ServiceChanges owner) : IDisposable
    {
        private HashSet<Topic> _topics = [];
        private HashSet<Topic> _changed = [];
        private StateWatch? _wake;

        public void Follow(HashSet<Topic> topics)
        {
            var (added, removed) = (topics.Where(t => !_topics.Contains(t)).ToList(), _topics.Where(t => !topics.Contains(t)).ToList());
            _topics = topics;
            lock (owner._lock)
            {
                foreach (var topic in added)
                {
                    (owner._subscriptions.GetValueOrDefault(topic) ?? (owner._subscriptions[topic] = [])).Add(this);
                }

                foreach (var topic in removed)
                {
                    if (owner._subscriptions[topic].Remove(this) && owner._subscriptions[topic].Count == 0)
                    {
                        owner._subscriptions.Remove(topic);
                    }
                }
            }
        }

        /// <summary>The topics that changed since the last call. The next change fires <paramref name="wake"/>.</summary>
        public HashSet<Topic> Take(StateWatch wake)
        {
            lock (owner._lock)
            {
                var changed = _changed;
                (_changed, _wake) = ([], wake);
                return changed;
            }
        }

        public void Add(Topic topic)
        {
            _changed.Add(topic);
            _wake?.Fire();
        }

        public void Dispose() => Follow([]);
    }
}
