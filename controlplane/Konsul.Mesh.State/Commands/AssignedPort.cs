namespace Konsul.Mesh.State.Commands;

/// <summary>The port assigned to a sidecar that was registered with port 0.</summary>
public sealed record AssignedPort(string Node, string ServiceId, int Port);
