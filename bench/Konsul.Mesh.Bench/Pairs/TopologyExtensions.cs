namespace Konsul.Mesh.Bench.Pairs;

internal static class TopologyExtensions
{
    /// <summary>Whether the load arrives over TLS, at a proxy that routes by host.</summary>
    public static bool IsEdge(this Topology topology) => topology is Topology.Ingress or Topology.Gateway or Topology.Authorizer;
}
