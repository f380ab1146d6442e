namespace Konsul.Mesh.Model.Snapshots;

/// <summary>The app's outgoing connections are redirected to its sidecar, which finds out where they were meant to go.</summary>
/// <param name="Port">Where they are redirected to, on loopback.</param>
/// <param name="MeshOnly">What is no service of the mesh is refused, instead of let through as it is.</param>
public sealed record TransparentProxyListener(int Port, bool MeshOnly)
{
    public const int DefaultPort = 15001;
}
