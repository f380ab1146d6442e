using System.Collections.Immutable;

namespace Konsul.Mesh.State.Commands;

/// <summary>Applies commands in order, atomically: a failure or lost CAS rolls back all of them. Batches do not nest.</summary>
public sealed record Batch : Command
{
    public const int MaxCommands = 1024;

    public required ImmutableArray<Command> Commands { get; init; }

    /// <summary>For ordinary commands that serve an essential purpose. It is not stored.</summary>
    public WritePriority MinPriority { get; init; } = WritePriority.Ordinary;

    public override WritePriority Priority()
    {
        var lowest = Commands.IsEmpty ? WritePriority.Ordinary : Commands.Min(command => command.Priority());
        return lowest > MinPriority ? lowest : MinPriority;
    }

    public override Command? WithoutTrialEvidence() => Commands.Any(command => command.WithoutTrialEvidence() is not null)
        ? this with { Commands = [.. Commands.Select(command => command.WithoutTrialEvidence() ?? command)] }
        : null;
}
