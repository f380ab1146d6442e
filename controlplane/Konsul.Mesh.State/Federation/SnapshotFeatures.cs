using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Snapshots;

namespace Konsul.Mesh.State.Federation;

/// <summary>What a snapshot requires of the servers that restore it.</summary>
public static class SnapshotFeatures
{
    /// <summary>Whether writing any of its records would be a command that <see cref="Command.UsesNamespaces"/>.</summary>
    /// <exception cref="SnapshotDamagedException">The snapshot cannot be read.</exception>
    public static bool UsesNamespaces(Stream snapshot)
    {
        var view = SnapshotReader.Read(snapshot);
        IEnumerable<Command> records =
        [
            .. ReplicatedRecords.Of(view),
            .. view.Acl.Tokens.Select(t => new SetAcl<AclToken> { Record = t }),
            .. view.Acl.AuthMethods.Select(m => new SetAcl<AclAuthMethod> { Record = m }),
            .. view.Acl.BindingRules.Select(r => new SetAcl<AclBindingRule> { Record = r }),
            .. view.Queries.All.Select(q => new SetPreparedQuery { Query = q }),
            .. view.Catalog.Tables.Manual.Select(m => m.Value),
        ];
        return view.Catalog.Nodes.Any(KubernetesCatalog.IsPod) || view.Catalog.AllInstances.Any(Register.UsesNamespaces)
            || records.Any(r => r.UsesNamespaces()) || view.Kv.List(NamespacedKey.Secrets).Any();
    }
}
