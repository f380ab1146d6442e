using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Authority;

/// <summary>Calls a rotation off before its root has signed anything.</summary>
public sealed record AbandonRoot : Command
{
    public required string RootId { get; init; }

    /// <summary>The expected CA revision, for compare-and-set.</summary>
    public required ulong Cas { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
