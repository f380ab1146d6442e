using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Proxy.Core.Clusters;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>What a traffic report needs of a request in flight.</summary>
/// <param name="Started">A timestamp.</param>
/// <param name="HasResponse">Whether the upstream's response has begun.</param>
/// <param name="Called">The cluster of the current attempt, or else the routed one; null for a request to the local app.</param>
internal readonly record struct OpenRequest(IRequestView Request, long Started, bool IsGrpc, bool HasResponse, ClusterState? Called);
