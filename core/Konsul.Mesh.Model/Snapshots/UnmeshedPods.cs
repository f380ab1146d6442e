using System.Collections.Immutable;
using System.Net;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>
/// The ready pods of a Kubernetes Service that is joining or leaving the mesh. Its connections pass through, but to one of these pods:
/// kube-proxy learns of a change at its own pace, and may lead them to a meshed pod, which refuses plaintext.
/// </summary>
/// <param name="Addresses">The Service's, in place of <see cref="Cluster.ManualPorts"/>.</param>
/// <param name="Endpoints">With the apps' own ports.</param>
public sealed record UnmeshedPods(ImmutableArray<IPEndPoint> Addresses, ImmutableArray<Endpoint> Endpoints);
