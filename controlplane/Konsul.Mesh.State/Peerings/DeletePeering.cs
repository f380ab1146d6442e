using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Peerings;

/// <summary>Deletes a peering with its imports. A missing one is not an error.</summary>
public sealed record DeletePeering : Command
{
    public required string Name { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
