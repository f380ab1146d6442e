using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Network;

/// <summary>Stores an event and assigns its LTime and index. Only the newest 256 are kept.</summary>
public sealed record FireEvent : Command
{
    public required UserEvent Event { get; init; }
}
