namespace Konsul.Mesh.Api.Http;

/// <summary>A server as other datacenters list it.</summary>
public sealed record WanMember(string Name, string NodeId, string Address, int Port, string Version, bool IsAlive);
