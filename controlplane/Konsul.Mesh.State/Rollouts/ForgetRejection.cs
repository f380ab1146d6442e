using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>Forgets that a version was rejected. Only the logs that 0.5.0 wrote have it.</summary>
public sealed record ForgetRejection : Command
{
    public required string Service { get; init; }

    public required string Version { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
