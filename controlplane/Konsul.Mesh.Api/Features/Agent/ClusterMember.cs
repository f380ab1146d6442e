namespace Konsul.Mesh.Api.Features.Agent;

/// <summary>A server or node agent in the member list.</summary>
/// <param name="Name">Its node.</param>
/// <param name="NodeId">The node's UUID; empty while it is not registered.</param>
/// <param name="Address">Its IP.</param>
/// <param name="Port">The Raft port.</param>
/// <param name="IsAlone">Whether it is the only server.</param>
public sealed record ClusterMember(
    string Name, string NodeId, string Address, int Port, string Datacenter, string Version, MemberStatusCode Status, bool IsAlone)
{
    /// <summary>False for a node agent.</summary>
    public bool IsServer { get; init; } = true;
}
