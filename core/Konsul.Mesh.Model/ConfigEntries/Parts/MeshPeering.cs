namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Traffic between clusters that are peers.</summary>
public sealed record MeshPeering
{
    /// <summary>
    /// Keeps the servers' own gRPC port out of peering tokens, so that peers connect through mesh gateways. The servers then need
    /// <c>--wan-addr</c>.
    /// </summary>
    public bool PeerThroughMeshGateways { get; init; }
}
