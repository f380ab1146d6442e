using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.Model.Sessions;

namespace Konsul.Mesh.Server.Authorization;

/// <summary>What of a list its reader may see, as Consul decides it. Remembers whether anything was left out.</summary>
internal sealed class AclFilter(IAclAuthorizer authorizer)
{
    private bool? _wholeCatalog;

    public bool LeftOut { get; private set; }

    /// <summary>All nodes and services, as most tokens do: an answer about them is the same for all who see as much, and may be shared.</summary>
    public bool WholeCatalog => _wholeCatalog ??=
        authorizer.AllowsPrefix(AclResource.Node, AclAccess.Read, "") && authorizer.AllowsPrefix(AclResource.Service, AclAccess.Read, "");

    public bool Node(string name) => WholeCatalog || Note(Reads(AclResource.Node, name));

    /// <param name="name">Empty for what belongs to no service.</param>
    public bool Service(string name) => name.Length == 0 || WholeCatalog || Note(Reads(AclResource.Service, name));

    public bool Instance(ServiceInstance instance) => Node(instance.Node) && Service(instance.Name);

    public bool Check(HealthCheck check) => Node(check.Node) && Service(check.ServiceName);

    /// <param name="key">With its namespace.</param>
    public bool Key(string key) => Note(Reads(AclResource.Key, key));

    public bool Key(KvEntry entry) => Key(NamespacedKey.Of(entry.Namespace, entry.Key));

    public bool Session(Session session) => Note(Reads(AclResource.Session, session.Node));

    public bool Event(string name) => Note(Reads(AclResource.Event, name));

    /// <summary>Who may read one of its sides may read it.</summary>
    public bool Intention(Intention intention) =>
        Note(Reads(AclResource.Intention, intention.SourceName) || Reads(AclResource.Intention, intention.DestinationName));

    public bool Note(bool visible)
    {
        LeftOut |= !visible;
        return visible;
    }

    private bool Reads(AclResource resource, string name) => authorizer.Allows(resource, AclAccess.Read, name);
}
