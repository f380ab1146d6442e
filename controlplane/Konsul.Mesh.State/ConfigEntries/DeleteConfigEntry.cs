using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Deletes an entry unless others depend on it. A missing entry is not an error.</summary>
public sealed record DeleteConfigEntry : ConfigCommand
{
    public required string Kind { get; init; }

    public required string Name { get; init; }

    /// <summary>Delete only if the entry's ModifyIndex is this.</summary>
    public ulong? Cas { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
