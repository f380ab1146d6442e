using System.Collections.Immutable;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Catalog;

/// <summary>
/// Removes a node's services (with their checks) and checks, or the whole node if none are listed. Missing items are ignored.
/// </summary>
public sealed record Deregister : Command
{
    public required string Node { get; init; }

    public ImmutableArray<string> ServiceIds { get; init; } = [];

    public ImmutableArray<string> CheckIds { get; init; } = [];

    public override WritePriority Priority() => WritePriority.Deletion;
}
