using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Acl;

/// <summary>Succeeds even if the target does not exist.</summary>
public sealed record DeleteAcl : Command
{
    public AclKind Kind { get; init; }

    public required string Id { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
