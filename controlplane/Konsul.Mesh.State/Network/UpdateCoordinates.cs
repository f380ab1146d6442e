using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Network;

/// <summary>Stores network coordinates, skipping unregistered nodes.</summary>
public sealed record UpdateCoordinates : Command
{
    public required ImmutableArray<NetworkCoordinate> Coordinates { get; init; }
}
