using System.Collections.Immutable;
using Konsul.Mesh.Model.Egress;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>The listener for the app's redirected outbound connections, which recovers their original destination.</summary>
/// <param name="Port">Where they are redirected to, on loopback.</param>
/// <param name="MeshOnly">Reject destinations outside the mesh instead of passing them through.</param>
public sealed record TransparentProxyListener(int Port, bool MeshOnly)
{
    public const int DefaultPort = 15001;

    public ImmutableArray<DestinationRoute> Destinations { get; init => field = value.IsDefaultOrEmpty ? [] : value; } = [];
}
