using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Deletes by ID, or by source and destination if <see cref="Id"/> is empty. A missing intention is not an error.</summary>
public sealed record DeleteIntention : ConfigCommand
{
    public string Id { get; init; } = "";

    public string SourceName { get; init; } = "";

    public string DestinationName { get; init; } = "";

    public override WritePriority Priority() => WritePriority.Deletion;
}
