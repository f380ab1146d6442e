namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>The proxies between the clients and the apps.</summary>
public enum NeighborRoute
{
    Sidecars,

    /// <summary>Two sidecars with HTTP/2 and a TLS connection for each TCP connection between them, as with Envoy.</summary>
    SidecarsWithoutKmux,

    /// <summary>An ingress gateway and a sidecar.</summary>
    Ingress,

    /// <summary>A sidecar and a mesh gateway in each of two datacenters.</summary>
    MeshGateways,

    /// <summary>A sidecar and a terminating gateway.</summary>
    Terminating,
}
