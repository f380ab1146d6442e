using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.State.Commands;

/// <summary>Writes a token, a policy, a role, an auth method or a binding rule. Indexes are ignored.</summary>
public sealed record SetAcl<T> : Command
    where T : AclRecord
{
    public required T Record { get; init; }

    /// <summary>Fails when the id is taken; else it fails when there is none: what was deleted meanwhile stays so.</summary>
    public bool IsNew { get; init; }

    public override bool UsesNamespaces() => AclCompatibility.UsesNamespaces(Record);
}
