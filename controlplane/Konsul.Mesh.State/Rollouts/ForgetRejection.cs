using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>Lets a rejected version that has no instances left get a new trial when it is deployed again.</summary>
public sealed record ForgetRejection : Command
{
    public required string Service { get; init; }

    public required string Version { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
