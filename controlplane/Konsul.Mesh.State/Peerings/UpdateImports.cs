using System.Collections.Immutable;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Peerings;

/// <summary>Removes and writes imports. Fails if the session has been replaced, or beyond the <see cref="ImportLimits"/>.</summary>
public sealed record UpdateImports : Command
{
    public required string Peer { get; init; }

    public required string Session { get; init; }

    public ImmutableArray<string> Removed { get; init; } = [];

    public ImmutableArray<ImportedService> Services { get; init; } = [];

    public override WritePriority Priority() => Services.IsEmpty ? WritePriority.Deletion : WritePriority.Essential;
}
