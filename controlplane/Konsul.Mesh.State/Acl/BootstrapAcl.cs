using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Acl;

/// <summary>
/// Creates the first management token. Repeating it requires the previous bootstrap index, which proves access to a server's disk.
/// </summary>
public sealed record BootstrapAcl : Command
{
    public required AclToken Token { get; init; }

    public ulong ResetIndex { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
