using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>What traffic reports and sweeps need of a request in flight.</summary>
/// <param name="Started">A timestamp.</param>
/// <param name="HasResponse">Whether the upstream's response has begun.</param>
/// <param name="Called">The cluster of the current attempt, or else the routed one; null for a request to the local app.</param>
internal readonly record struct OpenRequest(IRequestView Request, long Started, bool IsGrpc, bool HasResponse, ClusterState? Called)
{
    /// <summary>For a tunnel or a response of unknown length, the timestamp at which it began; null for any other request.</summary>
    public long? StreamingSince { get; init; }
}
