using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>One of the places that a route sends calls to. A route without a split has one.</summary>
/// <param name="Share">The part of the calls that goes there.</param>
/// <param name="Target">The cluster that serves them now: the share's own, or the one that it has failed over to.</param>
/// <param name="Request">The request as the target's proxy receives it, after the route's edits. Null for a TCP connection.</param>
internal sealed record Hop(RouteShare Share, ClusterTarget Target, SimulatedRequest? Request)
{
    public bool IsAtPeer => Target.Peer.Length > 0;
}
