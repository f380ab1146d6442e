using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>How a <see cref="NeighborMesh"/> is built. The proxies' other options have their defaults.</summary>
public sealed record NeighborSetup(NeighborRoute Route)
{
    /// <summary>The proxies' <c>--fastest-lane</c>.</summary>
    public string Lane { get; init; } = "fast";

    /// <summary>Null for sidecars at both ends of the route.</summary>
    public INeighborLibrary? Library { get; init; }

    /// <summary>The handler of the HTTP app and of the gRPC app.</summary>
    public RequestDelegate App { get; init; } = NeighborApp.HandleAsync;

    public ProxyLimits SidecarLimits { get; init; } = ProxyLimits.Default;

    public ProxyLimits GatewayLimits { get; init; } = ProxyLimits.Default;

    /// <summary>Whether the ingress gateway's listeners for HTTP and gRPC have TLS.</summary>
    public bool HasIngressTls { get; init; }

    /// <summary>Writes further config entries, after the services' protocols and before any proxy starts.</summary>
    public Func<ServerProcess, Task>? Configure { get; init; }
}
