using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>A call to explain, after <see cref="CallResolver"/> has looked up its names, and before a route is chosen.</summary>
internal sealed record ResolvedCall
{
    /// <summary>The identity that the caller's certificate has: <c>web</c>, or <c>web@east</c> for a service of the peer east.</summary>
    public required string Source { get; init; }

    /// <summary>A service, or HOST:PORT if the user asked about an external address that no egress Destination matches.</summary>
    public required string Destination { get; init; }

    /// <summary>The address, if the user gave the destination as HOST:PORT. It stays set when a Destination matches it.</summary>
    public required (string Host, int Port)? ExternalAddress { get; init; }

    /// <summary>What the user said about the request.</summary>
    public required CallQuery Query { get; init; }

    /// <summary>The source's sidecars or gateways in this datacenter.</summary>
    public required List<ServiceInstance> SourceProxies { get; init; }

    /// <summary>
    /// Those of <see cref="SourceProxies"/> that have the destination as an upstream: declared with a local port, or implied, as for a
    /// transparent proxy that finds it by itself.
    /// </summary>
    public required List<ServiceInstance> ProxiesWithUpstream { get; init; }

    /// <summary>The routes and clusters of the upstream. If no proxy has it, they are those of an upstream with default settings.</summary>
    public required UpstreamPath Path { get; init; }

    /// <summary>How the listener takes the request if the source is an ingress gateway; otherwise null.</summary>
    public required IngressMatch? Ingress { get; init; }

    /// <summary>The request as the source's proxy accepts it, before any route edits it. Null for a TCP connection.</summary>
    public required SimulatedRequest? Request { get; init; }

    /// <summary>The peer that the source belongs to; empty for a service of this mesh.</summary>
    public string SourcePeer => PeeredName.PeerOf(Source);

    /// <summary>Whether an instance of the source routes its calls itself, with gRPC's xDS client.</summary>
    public bool IsProxyless => SourceProxies.Exists(proxy => proxy.IsProxyless());
}
