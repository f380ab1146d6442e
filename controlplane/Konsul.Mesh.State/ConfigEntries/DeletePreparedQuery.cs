using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Succeeds even if the target does not exist.</summary>
public sealed record DeletePreparedQuery : Command
{
    public required string Id { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
