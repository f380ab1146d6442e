using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>Puts the .NET library in place of a <see cref="NeighborMesh"/>'s sidecars. The test kit does not reference it.</summary>
public interface INeighborLibrary
{
    /// <summary>Whether the HTTP app and the gRPC app have it. The TCP app always has a sidecar.</summary>
    bool IsInApps { get; }

    bool IsInCaller { get; }

    /// <summary>Starts an instance of the service that runs <see cref="NeighborApp"/>.</summary>
    Task AddAppAsync(MeshHarness mesh, string service);

    /// <summary>Starts web with these upstream ports.</summary>
    /// <returns>See <see cref="NeighborPorts.InProcess"/>.</returns>
    Task<Func<SocketsHttpHandler, HttpMessageHandler>> AddCallerAsync(MeshHarness mesh, IEnumerable<string> upstreams);
}
