using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.State.Events;

/// <summary>A watchable subject. A change notifies every topic that it may affect, so spurious wakeups are possible.</summary>
/// <remarks>Topics that concern one table only are extension members in its folder.</remarks>
public readonly record struct Topic(string Kind, string Key)
{
    /// <summary>Any node was added, removed or changed.</summary>
    public static Topic Nodes { get; } = new(TopicKind.Nodes, "");

    /// <summary>Any instance was added, removed or changed, not counting health.</summary>
    public static Topic Services { get; } = new(TopicKind.Services, "");

    /// <summary>Any check was added, removed or changed.</summary>
    public static Topic Checks { get; } = new(TopicKind.Checks, "");

    /// <summary>Any intention.</summary>
    public static Topic Intentions { get; } = new(TopicKind.Intentions, "");

    /// <summary>Any config entry of a kind. Intentions are entries too, of kind <c>service-intentions</c>.</summary>
    public static Topic ConfigEntries(string kind) => new(TopicKind.ConfigEntries, kind);

    public static Topic ConfigEntry(string kind, string name) => new(TopicKind.ConfigEntry, $"{kind}\0{name}");

    /// <summary>The entries of one service that decide where requests to it go: its defaults, router, splitter and resolver.</summary>
    public static Topic Chain(string service) => new(TopicKind.Chain, service);

    /// <summary>A service of another datacenter, as far as it is known here. It is not in the state: see <see cref="StateStore.Touch"/>.</summary>
    public static Topic Remote(string datacenter, string service) => new(TopicKind.Remote, $"{datacenter}\0{service}");

    /// <summary>A node, its instances and its checks.</summary>
    public static Topic Node(string name) => new(TopicKind.Node, name);

    /// <summary>The instances of a service, their checks and their nodes' data and checks.</summary>
    public static Topic Service(string name) => new(TopicKind.Service, CatalogName.StoredOf(name));

    /// <summary>The same for a service's mTLS endpoints: its sidecars and Connect-native instances.</summary>
    public static Topic Connect(string serviceName) => new(TopicKind.Connect, serviceName);

    /// <summary>One registration (port, upstreams, existence), whatever its kind; not its checks.</summary>
    public static Topic Proxy(string node, string id) => new(TopicKind.Proxy, $"{node}\0{id}");

    public static Topic KvKey(string key) => new(TopicKind.KvKey, key);

    /// <summary>Every key that starts with <paramref name="prefix"/>. For watching only: changes name the key.</summary>
    public static Topic KvPrefix(string prefix) => new(TopicKind.KvPrefix, prefix);

    /// <summary>Past values of keys in this namespace were purged.</summary>
    public static Topic KvPurged(string ns) => new(TopicKind.KvPurged, ns);

    /// <summary>Intentions whose destination is this name, or any service ("*" touches every destination's topic that is watched).</summary>
    public static Topic IntentionsFor(string destination) => new(TopicKind.IntentionsFor, destination);

    /// <summary>Few kinds share a key, so hashing the whole kind on every write would gain nothing.</summary>
    public override int GetHashCode() => HashCode.Combine(Kind?.Length, Key);
}
