using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Wire.Streaming;

public sealed record ClusterResources(Cluster Cluster, ImmutableArray<Endpoint> Endpoints, RouteTable? RouteTable);
