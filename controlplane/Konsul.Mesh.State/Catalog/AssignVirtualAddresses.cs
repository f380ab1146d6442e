using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Catalog;

/// <summary>
/// Enables virtual addresses and assigns them to existing mesh services. Proposed once, when all servers support it, so earlier log entries
/// keep the meaning that they had for older versions.
/// </summary>
public sealed record AssignVirtualAddresses : Command
{
    public override WritePriority Priority() => WritePriority.Essential;
}
