using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Peerings;

/// <summary>
/// Writes a peering if its ModifyIndex is the stored one, or 0 for a new one. Imports are dropped when the peer's trust domain changes.
/// </summary>
public sealed record SetPeering : Command
{
    public required Peering Peering { get; init; }

    /// <summary>A peering that exists must learn of its peer's new roots.</summary>
    public override WritePriority Priority() => Peering.ModifyIndex > 0 ? WritePriority.Essential : WritePriority.Ordinary;
}
