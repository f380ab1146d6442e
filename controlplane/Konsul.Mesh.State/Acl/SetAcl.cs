using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Acl;

/// <summary>Writes a token, a policy, a role, an auth method or a binding rule. Indexes are ignored.</summary>
public sealed record SetAcl<T> : Command
    where T : AclRecord
{
    public required T Record { get; init; }

    /// <summary>If true, the ID must be unused. If false, it must exist, so an update cannot revive a deleted record.</summary>
    public bool IsNew { get; init; }

    /// <summary>A new instance needs to log in, and an operator may need a token to make room, or a policy to stop a client.</summary>
    public override WritePriority Priority() => WritePriority.Essential;
}
